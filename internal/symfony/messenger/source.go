package messenger

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/messaginginbox/operator/internal/egress"
)

// Limits per source, about ten times the size of large real configuration files. Parsing can take
// up to 400 bytes of memory per delimiter.
const (
	// MaxBytes is the maximum size of a source.
	MaxBytes = 2 << 20
	// maxDelimiters limits the number of characters that can start a value.
	maxDelimiters = 100_000
	// maxValues limits the number of values after aliases are expanded.
	maxValues = 100_000
	// maxDepth limits the nesting of JSON values and parameter references.
	maxDepth = 100
)

// Source is one configuration file.
type Source struct {
	Name    string
	Content []byte
}

// ReadSource reads a file. It fails without reading further if the file exceeds MaxBytes.
func ReadSource(path string) (Source, error) {
	file, err := os.Open(path) // #nosec G304 -- reading the files that the user names is the command's purpose
	if err != nil {
		return Source{}, fmt.Errorf("reading the configuration: %w", err)
	}
	defer func() { _ = file.Close() }()
	if info, statErr := file.Stat(); statErr == nil && info.IsDir() {
		return Source{}, fmt.Errorf("%s is a directory: pass its files instead, such as %s", path,
			filepath.Join(path, "messenger.yaml"))
	}
	return ReadSourceFrom(path, file)
}

// ReadSourceFrom is like ReadSource but reads from reader. The name appears in positions.
func ReadSourceFrom(name string, reader io.Reader) (Source, error) {
	content, err := io.ReadAll(io.LimitReader(reader, MaxBytes+1))
	if err != nil {
		return Source{}, fmt.Errorf("reading %s: %w", name, err)
	}
	source := Source{Name: name, Content: content}
	return source, source.validate()
}

// validate rejects oversized or binary content before it is parsed.
func (s Source) validate() error {
	if len(s.Content) > MaxBytes {
		return errorAt(Position{File: s.Name}, "the file is larger than %d MiB: pass only Symfony configuration files",
			MaxBytes>>20)
	}
	if i := bytes.IndexByte(s.Content, 0); i >= 0 {
		return errorAt(s.position(i), "the file contains a NUL byte: pass a UTF-8 text file")
	}
	if i := invalidUTF8(s.Content); i >= 0 {
		return errorAt(s.position(i), "the file is not valid UTF-8")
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

func invalidUTF8(content []byte) int {
	if utf8.Valid(content) {
		return -1
	}
	for i := 0; i < len(content); {
		r, width := utf8.DecodeRune(content[i:])
		if r == utf8.RuneError && width == 1 {
			return i
		}
		i += width
	}
	return -1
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

// Lines returns the source's lines without line endings.
func (s Source) Lines() []string {
	lines := strings.Split(string(s.Content), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSuffix(line, "\r")
	}
	return lines
}

// Position is a location in a source. Line and Column start at 1; 0 means unknown.
type Position struct {
	File   string
	Line   int
	Column int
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

// Compare orders positions by file, line and column.
func (p Position) Compare(other Position) int {
	return cmp.Or(cmp.Compare(p.File, other.File), cmp.Compare(p.Line, other.Line), cmp.Compare(p.Column, other.Column))
}

// Error describes configuration that cannot be parsed or that Symfony would reject.
type Error struct {
	At      Position
	Message string
}

func (e *Error) Error() string { return e.At.String() + ": " + e.Message }

// Errors lists errors in the order in which they were found.
type Errors []*Error

func (e Errors) Error() string {
	lines := make([]string, 0, len(e))
	for _, err := range e {
		lines = append(lines, err.Error())
	}
	return strings.Join(lines, "\n")
}

func (e *Errors) add(at Position, format string, arguments ...any) {
	*e = append(*e, &Error{At: at, Message: egress.OneLine(MaskText(fmt.Sprintf(format, arguments...)))})
}

func errorAt(at Position, format string, arguments ...any) error {
	return &Error{At: at, Message: egress.OneLine(MaskText(fmt.Sprintf(format, arguments...)))}
}
