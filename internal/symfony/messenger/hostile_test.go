package messenger

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// The CPU limit is over ten times the slowest case (0.8 s) to tolerate busy machines. It still catches
// quadratic behavior, which takes minutes. The largest case allocates 92 MB in total.
const (
	hostileTime   = 10 * time.Second
	hostileMemory = 100 << 20
)

func TestLoad_BoundsHostileInput(t *testing.T) {
	aliasBomb := func(levels, width int) string {
		var bomb strings.Builder
		bomb.WriteString("a0: &a0 [x]\n")
		for i := 1; i < levels; i++ {
			fmt.Fprintf(&bomb, "a%d: &a%d [%s]\n", i, i, strings.TrimSuffix(strings.Repeat(fmt.Sprintf("*a%d,", i-1), width), ","))
		}
		return bomb.String()
	}
	merges := func(maps, entries int) string {
		var text strings.Builder
		text.WriteString("base: &b\n")
		for i := range entries {
			fmt.Fprintf(&text, "  k%d: 1\n", i)
		}
		for i := range maps {
			fmt.Fprintf(&text, "m%d: {<<: *b}\n", i)
		}
		return text.String()
	}
	var growing strings.Builder
	growing.WriteString("parameters:\n  p0: xxxxxxxxxx\n")
	for i := range 40 {
		fmt.Fprintf(&growing, "  p%d: '%%p%[2]d%%%%p%[2]d%%'\n", i+1, i)
	}
	const full, expanded, empty = maxBytes - 200, "with its aliases expanded", "enables no Messenger transport"
	for name, test := range map[string]struct{ content, want string }{
		"billion laughs":     {aliasBomb(12, 10), expanded},
		"doubling aliases":   {aliasBomb(2000, 2), expanded},
		"many merges":        {merges(2000, 2000), expanded},
		"circular alias":     {"a: &a\n  <<: *a", expanded},
		"aliased long text":  {"a: &a " + strings.Repeat("X", 1<<20) + "\nb: [" + strings.Repeat("*a,", 9000) + "]", expanded},
		"50 MB":              {strings.Repeat("a: b\n", 10<<20), "larger than 2 MiB"},
		"binary":             {"\x89PNG\r\n\x1a\n", "not UTF-8"},
		"deep flow":          {strings.Repeat("[", 100_000), "not standard YAML"},
		"deep closed flow":   {strings.Repeat("[", 5000) + strings.Repeat("]", 5000), expanded},
		"deep blocks":        {strings.Repeat("- ", 70_000), "not standard YAML"},
		"repeated keys":      {strings.Repeat("k: 1\n", 45_000), "repeated"},
		"too many values":    {strings.Repeat("- a\n", full/4), "more than 100000 values"},
		"many values":        {"[" + strings.Repeat("a,", 98_000) + "]", empty},
		"many comments":      {strings.Repeat("- a # x\n", 32_000), empty},
		"many transports":    {merges(0, 20_000) + "messenger: {transports: *b}", "more than 1000 entries"},
		"long line":          {"a: " + strings.Repeat("x", full), empty},
		"growing parameters": {growing.String() + withTransport("'%p40%'"), "expand to more than"},
		"circular parameter": {"parameters: {a: ['%a%', '%a%']}\n" + withTransport("{options: {x: '%a%'}}"), "expand to more than"},
		"many references":    {withTransport("'" + strings.Repeat("%a%", full/3) + "'"), ""},
		"many options":       {withTransport("'amqp://h?" + strings.Repeat("a&", 30_000) + "'"), ""},
		"nested option":      {withTransport("'amqp://h?x" + strings.Repeat("[]", 30_000) + "=1'"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			source := Source{Name: "m.yaml", Content: []byte(test.content)}
			var err error
			duration, memory := measure(func() {
				_, err = Load([]Source{source}, Options{})
			})
			t.Logf("%s, %d MB, %.120v", duration.Round(time.Millisecond), memory>>20, err)
			if duration > hostileTime || memory > hostileMemory {
				t.Errorf("took %s and %d MB", duration, memory>>20)
			}
			if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("got %.200v, want %q", err, test.want)
			}
		})
	}
}

func TestReadSource_StopsAtSizeLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "large.yaml")
	file := must.Get(os.Create(path)).Or(t)
	must.Succeed(t, file.Truncate(4<<30)) // a sparse file
	must.Succeed(t, file.Close())
	var err error
	duration, memory := measure(func() { _, err = ReadSource(path) })
	if err == nil || err.Error() != path+": the file is larger than 2 MiB: pass only Symfony configuration files" {
		t.Errorf("got %v", err)
	}
	if duration > hostileTime || memory > hostileMemory {
		t.Errorf("took %s and %d MB", duration, memory>>20)
	}
}

// measure returns the CPU time of work and the bytes that it allocates. Unlike the peak heap, which they
// bound, they do not depend on the timing of the garbage collector.
func measure(work func()) (time.Duration, uint64) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	start := cpuTime()
	work()
	duration := cpuTime() - start
	runtime.ReadMemStats(&after)
	return duration, after.TotalAlloc - before.TotalAlloc
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
