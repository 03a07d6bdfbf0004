package process

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// Else a connection takes the port before the server has bound it.
func TestNoClientGetsThePortOfAServer(t *testing.T) {
	settings, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err != nil {
		t.Fatal(err)
	}
	var first, last int
	if _, err = fmt.Sscan(string(settings), &first, &last); err != nil {
		t.Fatal(err)
	}
	ports, err := FreePorts(t.Context(), "127.0.0.1", 100)
	if err != nil || len(ports) != 100 {
		t.Fatalf("%d ports, %v", len(ports), err)
	}
	slices.Sort(ports)
	if len(slices.Compact(slices.Clone(ports))) != 100 || ports[99] >= first && ports[0] <= last {
		t.Errorf("the kernel gives clients %d to %d; the ports are %d", first, last, ports)
	}
}

// Tests of several packages run at the same time, and a server binds its port late.
func TestNoOtherProcessGetsAPort(t *testing.T) {
	if theirs, isOther := os.LookupEnv("PORT_OF_ANOTHER"); isOther { // this is the other process
		fmt.Print("free: ")
		fmt.Println(reserve(must.Get(strconv.Atoi(theirs)).Or(t)))
		return
	}
	ports, err := FreePorts(t.Context(), "127.0.0.1", 1)
	if err != nil {
		t.Fatal(err)
	}
	other := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestNoOtherProcessGetsAPort$") // #nosec G204 -- this very test
	other.Env = append(os.Environ(), fmt.Sprintf("PORT_OF_ANOTHER=%d", ports[0]))
	output, err := other.CombinedOutput()
	if err != nil || !strings.Contains(string(output), "free: false <nil>") {
		t.Errorf("another process says of port %d: %s, %v", ports[0], output, err)
	}
}
