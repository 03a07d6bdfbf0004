package messenger

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"github.com/messaginginbox/operator/internal/display"
)

// Limits per source, about ten times the size of large real configuration files. Parsing can take
// up to 400 bytes of memory per delimiter.
const (
	// maxBytes is the maximum size of a source.
	maxBytes = 2 << 20
	// maxDelimiters limits the number of characters that can start a value.
	maxDelimiters = 100_000
	// maxValues limits the number of values after aliases are expanded.
	maxValues = 100_000
	// maxDepth limits the nesting of values and parameter references.
	maxDepth = 100
	// maxText limits the length of an expanded string, in bytes.
	maxText = 64 << 10
	// maxEntries limits the number of transports, of buses, and of a transport's options.
	maxEntries = 1000
)

// Source is one configuration file.
type Source struct {
	Name    string
	Content []byte
}

// ReadSource reads a file. It fails without reading further if the file exceeds maxBytes.
func ReadSource(path string) (Source, error) {
	file, err := os.Open(path) // #nosec G304 -- reading the files that the user names is the command's purpose
	if err != nil {
		return Source{}, fmt.Errorf("reading the configuration: %w", err)
	}
	defer func() { _ = file.Close() }()
	if info, statErr := file.Stat(); statErr == nil && info.IsDir() {
		return Source{}, fmt.Errorf("%s is a directory: pass it with --project", path)
	}
	return ReadSourceFrom(path, file)
}

// ReadSourceFrom is like ReadSource but reads from reader. The name appears in positions.
func ReadSourceFrom(name string, reader io.Reader) (Source, error) {
	content, err := io.ReadAll(io.LimitReader(reader, maxBytes+1))
	if err != nil {
		return Source{}, fmt.Errorf("reading %s: %w", name, err)
	}
	source := Source{Name: name, Content: content}
	return source, source.validate()
}

// validate rejects oversized or binary content before it is parsed.
func (s Source) validate() error {
	if len(s.Content) > maxBytes {
		return errorAt(Position{File: s.Name}, "the file is larger than %d MiB: pass only Symfony configuration files",
			maxBytes>>20)
	}
	if bytes.IndexByte(s.Content, 0) >= 0 || !utf8.Valid(s.Content) {
		return errorAt(Position{File: s.Name}, "the file is not UTF-8 text")
	}
	delimiters := 0
	for i, character := range s.Content {
		switch character {
		case '\n', '\r', ',', ':', '[', '{', '-', '?', '#':
			if delimiters++; delimiters > maxDelimiters {
				return errorAt(s.position(i),
					"the file contains more than %d values: pass only Symfony configuration files", maxDelimiters)
			}
		}
	}
	return nil
}

// position converts a byte offset to a Position.
func (s Source) position(offset int) Position {
	before := s.Content[:offset]
	return Position{
		File:   s.Name,
		Line:   bytes.Count(before, []byte("\n")) + 1,
		Column: utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:]) + 1,
	}
}

// Position is a location in a source. Line and Column start at 1; 0 means unknown.
type Position struct {
	File   string `json:"file"`
	Line   int    `json:"line,omitempty"`
	Column int    `json:"column,omitempty"`
}

// String returns file:line:column, omitting unknown parts.
func (p Position) String() string {
	switch {
	case p.Line == 0:
		return p.File
	case p.Column == 0:
		return fmt.Sprintf("%s:%d", p.File, p.Line)
	}
	return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Column)
}

func errorAt(at Position, format string, args ...any) error {
	return errors.New(display.OneLine(at.String() + ": " + fmt.Sprintf(format, args...)))
}
