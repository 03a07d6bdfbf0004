package project

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// searchLimits bounds the search of the PHP files.
type searchLimits struct {
	// entries limits the number of files and directories, and depth limits their nesting.
	entries, depth int
	// fileBytes limits the size of one PHP file, and totalBytes the size of all.
	fileBytes, totalBytes int
}

// defaultSearchLimits allows for several times the code of a large application.
var defaultSearchLimits = searchLimits{entries: 100_000, depth: 50, fileBytes: 2 << 20, totalBytes: 256 << 20}

// codeSearch is a text search of the PHP files. It follows no links and opens only regular files.
type codeSearch struct {
	dir    *directory
	limits searchLimits

	entries, bytes int
	found          messenger.Code
}

// searchCode finds the classes that change how an inbox works, and lists the files that it skipped.
func (d *directory) searchCode(limits searchLimits) messenger.Code {
	s := &codeSearch{dir: d, limits: limits, found: messenger.Code{Searched: true}}
	for _, name := range s.codeDirectories() {
		s.search(name)
	}
	return s.found
}

// search searches one of the application's code directories.
func (s *codeSearch) search(name string) {
	// Check the parents too, because a link among them could lead into vendor.
	current := ""
	for element := range strings.SplitSeq(name, "/") {
		current = path.Join(current, element)
		info, err := fs.Lstat(s.dir.files, current)
		switch {
		case err != nil:
			s.skipUnreadable(name, err)
			return
		case info.Mode()&fs.ModeSymlink != 0:
			s.skip(name, linkNotFollowed)
			return
		case !info.IsDir():
			s.skip(name, "not a directory")
			return
		}
	}
	s.found.Directories = append(s.found.Directories, name)
	if err := s.visitDirectory(name); err != nil {
		s.skip(name, "the search stopped, because "+err.Error())
	}
}

const linkNotFollowed = "symbolic links are not followed"

// visit searches a file or directory. It returns an error only if the whole search must stop.
func (s *codeSearch) visit(name string, mode fs.FileMode) error {
	switch {
	case path.Base(name) == vendorDirectory:
	case mode&fs.ModeSymlink != 0:
		s.skip(name, linkNotFollowed)
	case mode.IsDir():
		return s.visitDirectory(name)
	case path.Ext(name) != ".php":
	case mode.IsRegular():
		return s.visitFile(name)
	default:
		s.skip(name, "not a regular file")
	}
	return nil
}

func (s *codeSearch) visitDirectory(name string) error {
	if strings.Count(name, "/") > s.limits.depth {
		s.skip(name, fmt.Sprintf("nested more than %d levels deep", s.limits.depth))
		return nil
	}
	entries, err := s.list(name, s.limits.entries-s.entries+1)
	if err != nil {
		s.skipUnreadable(name, err)
		return nil
	}
	s.entries += len(entries)
	if s.entries > s.limits.entries {
		return fmt.Errorf("there are more than %d files", s.limits.entries)
	}
	for _, entry := range entries {
		if err = s.visit(path.Join(name, entry.Name()), entry.Type()); err != nil {
			return err
		}
	}
	return nil
}

// list is like fs.ReadDir, but reads at most limit entries.
func (s *codeSearch) list(name string, limit int) ([]fs.DirEntry, error) {
	file, err := s.dir.files.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // read-only
	dir, isDirectory := file.(fs.ReadDirFile)
	if !isDirectory {
		return nil, errors.ErrUnsupported
	}
	var entries []fs.DirEntry
	for len(entries) < limit {
		batch, readErr := dir.ReadDir(limit - len(entries))
		if errors.Is(readErr, io.EOF) {
			break
		}
		if readErr != nil {
			return nil, readErr
		}
		entries = append(entries, batch...)
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, nil
}

func (s *codeSearch) visitFile(name string) error {
	content, err := s.read(name, s.limits.fileBytes+1)
	s.bytes += len(content)
	switch {
	case s.bytes > s.limits.totalBytes:
		return fmt.Errorf("the PHP files exceed %d MiB", s.limits.totalBytes>>20)
	case err != nil:
		s.skipUnreadable(name, err)
	case len(content) > s.limits.fileBytes:
		s.skip(name, fmt.Sprintf("larger than %d MiB", s.limits.fileBytes>>20))
	default:
		if line := lineOfUse(content, messenger.BatchHandlerInterface); line > 0 {
			s.found.BatchHandlers = append(s.found.BatchHandlers, s.position(name, line))
		}
		if line := lineOfUse(content, messenger.AfterCurrentBusStamp); line > 0 {
			s.found.AfterCurrentBus = append(s.found.AfterCurrentBus, s.position(name, line))
		}
		if line := lineOfUse(content, messenger.ChainStamp); line > 0 {
			s.found.Chains = append(s.found.Chains, s.position(name, line))
		}
	}
	return nil
}

// read returns at most limit bytes of a file.
func (s *codeSearch) read(name string, limit int) ([]byte, error) {
	file, err := s.dir.files.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // read-only
	return io.ReadAll(io.LimitReader(file, int64(limit)))
}

func (s *codeSearch) position(name string, line int) messenger.Position {
	return messenger.Position{File: filepath.Join(s.dir.path, name), Line: line}
}

func (s *codeSearch) skip(name, reason string) {
	s.found.Skipped = append(s.found.Skipped, messenger.SkippedPath{At: s.position(name, 0), Reason: reason})
}

func (s *codeSearch) skipUnreadable(name string, err error) {
	if pathErr, hasPath := errors.AsType[*fs.PathError](err); hasPath {
		err = pathErr.Err // The position already names the file.
	}
	s.skip(name, err.Error())
}

var (
	// closedComment is a comment that ends within its line, so that code can follow it.
	closedComment = regexp.MustCompile(`^\s*/?\*.*?\*/`)
	commentLine   = regexp.MustCompile(`^\s*(//|/?\*|#[^[])`)
	importLine    = regexp.MustCompile(`^\s*use\s`)
)

// lineOfUse returns the number of the first line that uses a class, or 0. An import counts only if no
// other line names the class, which is the case if the import gives it an alias.
func lineOfUse(content []byte, class string) int {
	if !bytes.Contains(content, []byte(class)) {
		return 0
	}
	name := regexp.MustCompile(`\b` + class + `\b`)
	number := 0
	imported := 0
	for line := range bytes.Lines(content) {
		number++
		code := closedComment.ReplaceAll(line, nil)
		if !name.Match(code) || commentLine.Match(code) {
			continue
		}
		if !importLine.Match(code) {
			return number
		}
		imported = number
	}
	return imported
}
