package runner

import (
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/pruner"
)

const (
	logInterval    = 10 * time.Second
	redrawInterval = 100 * time.Millisecond
)

// ProgressPrinter prints the progress of a pruning run. On a terminal it redraws one line;
// elsewhere it appends lines.
type ProgressPrinter struct {
	out      io.Writer
	dryRun   bool
	terminal bool
	last     time.Time
	dirty    bool // the line on the terminal has to be cleared
}

// NewProgressPrinter returns a printer that writes to out.
func NewProgressPrinter(out io.Writer, dryRun bool) *ProgressPrinter {
	file, isFile := out.(*os.File)
	p := &ProgressPrinter{out: out, dryRun: dryRun, last: time.Now()}
	p.terminal = isFile && term.IsTerminal(int(file.Fd())) // #nosec G115 -- descriptors are small
	return p
}

// Show prints the progress at most once per interval. Write errors do not stop the run.
func (p *ProgressPrinter) Show(progress pruner.Progress) {
	interval := logInterval
	if p.terminal {
		interval = redrawInterval
	}
	if time.Since(p.last) < interval {
		return
	}
	p.last = time.Now()
	verb := "Deleted"
	if p.dryRun {
		verb = "Would delete"
	}
	line := fmt.Sprintf("%s %s so far", verb, display.GroupedCount(progress.RowsDeleted, "record"))
	if progress.Waiting != "" {
		line += "; waiting for " + progress.Waiting
	}
	if p.terminal {
		_, _ = fmt.Fprintf(p.out, "\r\x1b[K%s", line)
		p.dirty = true
		return
	}
	_, _ = fmt.Fprintln(p.out, line)
}

// Finish clears the line on a terminal.
func (p *ProgressPrinter) Finish() {
	if p.dirty {
		_, _ = fmt.Fprint(p.out, "\r\x1b[K")
	}
}
