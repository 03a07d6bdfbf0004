package messenger

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// The CLI aims for one second and 100 MB, of which the process itself uses about 40 MB. The CPU
// limit is over ten times the slowest case (0.8 s) to tolerate busy machines. It still catches
// quadratic behavior, which takes minutes.
const (
	hostileTime   = 10 * time.Second
	hostileMemory = 60 << 20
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
	const full = MaxBytes - 64
	for name, test := range map[string]struct{ content, want string }{
		"billion laughs":                {aliasBomb(12, 10), "this expands to more than 100000 values"},
		"two to the power of thousands": {aliasBomb(2000, 2), "m.yaml:66:12: more than 128 aliases refer to lists or maps"},
		"merges of merges":              {merges(2000, 2000), "m.yaml:2130:12: more than 128 aliases refer to lists or maps"},
		"an anchor in itself":           {"a: &a\n  b: &b\n    c: [*b, *a]", "contains itself"},
		"a merge of itself":             {"a: &a\n  <<: *a", "contains itself"},
		"50 MB":                         {strings.Repeat("a: b\n", 10<<20), "m.yaml: the file is larger than 2 MiB"},
		"NUL bytes":                     {"a: b\n\x00\x00", "m.yaml:2:1: the file contains a NUL byte"},
		"an image":                      {"\x89PNG\r\n\x1a\n", "m.yaml:1:1: the file is not valid UTF-8"},
		"UTF-16":                        {"\xff\xfea\x00:\x00", "m.yaml:1:4: the file contains a NUL byte"},
		"deep flow":                     {strings.Repeat("[", 100_000), "m.yaml:1:129: lists and maps are nested more than 128 deep"},
		"deep flow, closed": {
			strings.Repeat("[", 5000) + strings.Repeat("]", 5000), "m.yaml:1:129: lists and maps are nested more than 128 deep",
		},
		"deep blocks":           {strings.Repeat("- ", 70_000), "m.yaml:1:259: lists and maps are nested more than 128 deep"},
		"deep maps":             {strings.Repeat("{a: ", 30_000), "m.yaml:1:513: lists and maps are nested more than 128 deep"},
		"many keys":             {strings.Repeat("k: 1\n", 45_000), `duplicate key "k"`},
		"too many values":       {strings.Repeat("- a\n", full/4), "contains more than 100000 values"},
		"many small values":     {"[" + strings.Repeat("a,", 98_000) + "]", "the file contains a list"},
		"many aliases":          {"a: &a x\nb: [" + strings.Repeat("*a,", 98_000) + "]", ""},
		"one long line":         {"a: " + strings.Repeat("x", full), ""},
		"one long quoted line":  {"a: \"" + strings.Repeat(`\\`, full/2-8) + "\"", ""},
		"an open quote":         {"a: '" + strings.Repeat("x\n", 95_000), "m.yaml"},
		"a long comment":        {"#" + strings.Repeat("x", full), ""},
		"many comments":         {strings.Repeat("# x\n", 45_000) + "a: b", ""},
		"comments after values": {strings.Repeat("- a # x\n", 32_000), "the file contains a list"},
		"blank lines":           {strings.Repeat("\n", 99_000) + "a: b", ""},
		"blanks":                {strings.Repeat(" ", full) + "a: b", "m.yaml:1:1: expected a key"},
		"tabs":                  {strings.Repeat("\t", full), "m.yaml:1:1: tab in indentation"},
		"long tag":              {"a: !" + strings.Repeat("x", full), "m.yaml:1:4: missing value after the tag"},
		"block scalars":         {strings.Repeat("- |\n x\n", 32_000), "the file contains a list"},
		"question marks":        {strings.Repeat("? a\n", 45_000), "m.yaml:1:1: complex keys"},
		"percent signs": {
			"framework: { messenger: { transports: { a: '" + strings.Repeat("%", full-64) + "' } } }", "expands to more than 64 KiB",
		},
		"parameters in a row": {
			"framework: { messenger: { transports: { a: '" + strings.Repeat("%a%", full/3-64) + "' } } }", "expands to more than 64 KiB",
		},
		"a query of a million options": {
			"framework: { messenger: { transports: { a: 'amqp://h?" + strings.Repeat("a&", full/2-64) + "' } } }", "",
		},
		"a list of a million nodes": {
			"framework: { messenger: { transports: { a: 'redis://h" + strings.Repeat("+", full-200) + "' } } }", "",
		},
		"brackets in a query": {
			"framework: { messenger: { transports: { a: 'amqp://h?x" + strings.Repeat("[", 95_000) + "=1' } } }", "",
		},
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

// measure returns the CPU time and peak heap growth of work.
func measure(work func()) (time.Duration, uint64) {
	defer debug.SetGCPercent(debug.SetGCPercent(20))
	runtime.GC()
	var before runtime.MemStats
	runtime.ReadMemStats(&before)
	var peak atomic.Uint64
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			var now runtime.MemStats
			runtime.ReadMemStats(&now)
			peak.Store(max(peak.Load(), now.HeapAlloc))
			select {
			case <-stop:
				return
			case <-time.After(2 * time.Millisecond):
			}
		}
	}()
	start := cpuTime()
	work()
	duration := cpuTime() - start
	close(stop)
	<-stopped
	if peak.Load() < before.HeapAlloc {
		return duration, 0
	}
	return duration, peak.Load() - before.HeapAlloc
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
