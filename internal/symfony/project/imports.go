package project

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Import implements messenger.Importer for files and glob patterns. It does not load PHP or XML
// files, directories, recursive patterns or paths outside the project.
func (p *Project) Import(entry messenger.Import) ([]messenger.Source, bool, error) {
	from, err := filepath.Rel(p.dir, entry.From)
	if err != nil {
		return nil, false, err
	}
	name := path.Join(path.Dir(filepath.ToSlash(from)), entry.Resource)
	if !fs.ValidPath(name) || path.IsAbs(entry.Resource) || strings.Contains(entry.Resource, "**") ||
		strings.HasSuffix(entry.Resource, "/") {
		return nil, false, nil
	}
	names, isPattern, err := p.matches(name)
	if err != nil {
		return nil, false, &messenger.Error{At: entry.At, Message: err.Error()}
	}
	if len(names) == 0 && !isPattern && !entry.IgnoreMissing {
		return nil, false, &messenger.Error{
			At: entry.At,
			Message: fmt.Sprintf("%s does not exist: fix the import or add ignore_errors: not_found",
				messenger.MaskValue(p.displayPath(name))),
		}
	}
	var sources []messenger.Source
	read := true
	for _, name := range names {
		if path.Ext(name) != ".yaml" && path.Ext(name) != ".yml" && entry.Type != "yaml" {
			p.unread(name, "only YAML imports are supported")
			read = false
			continue
		}
		source, err := p.read(name)
		if err != nil {
			return nil, false, err
		}
		sources = append(sources, source)
	}
	return sources, read, nil
}

// matches returns the files that match a path or glob pattern, in Symfony's load order.
func (p *Project) matches(name string) (names []string, isPattern bool, err error) {
	if !strings.ContainsAny(name, "*?{[") {
		if _, err := fs.Stat(p.files, name); errors.Is(err, fs.ErrNotExist) {
			return nil, false, nil
		} else if err != nil {
			return nil, false, fmt.Errorf("%s cannot be read: %w", messenger.MaskValue(p.displayPath(name)), err)
		}
		return []string{name}, false, nil
	}
	for _, pattern := range expandBraces(name, maxFiles) {
		found, err := fs.Glob(p.files, pattern)
		if err != nil {
			return nil, true, fmt.Errorf("invalid glob pattern %s: %w", messenger.MaskValue(pattern), err)
		}
		for _, name := range found {
			if info, err := fs.Stat(p.files, name); err == nil && !info.IsDir() && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	slices.SortFunc(names, compareNaturally)
	return names, true, nil
}

// expandBraces expands {a,b} into at most limit patterns. Nested braces are not expanded.
func expandBraces(pattern string, limit int) []string {
	open := strings.IndexByte(pattern, '{')
	if open < 0 {
		return []string{pattern}
	}
	inside, after, closed := strings.Cut(pattern[open+1:], "}")
	if !closed {
		return []string{pattern}
	}
	var written []string
	for _, choice := range strings.Split(inside, ",") {
		for _, rest := range expandBraces(after, limit) {
			if len(written) < limit {
				written = append(written, pattern[:open]+choice+rest)
			}
		}
	}
	return written
}

// compareNaturally orders b2 before b10, like PHP's natsort, which Symfony applies to glob results.
func compareNaturally(a, b string) int {
	left, right := a, b
	for left != "" && right != "" {
		leftNumber, rightNumber := leadingDigits(left), leadingDigits(right)
		if leftNumber == "" || rightNumber == "" {
			if left[0] != right[0] {
				return cmp.Compare(left[0], right[0])
			}
			left, right = left[1:], right[1:]
			continue
		}
		leftValue, rightValue := strings.TrimLeft(leftNumber, "0"), strings.TrimLeft(rightNumber, "0")
		if order := cmp.Or(cmp.Compare(len(leftValue), len(rightValue)), cmp.Compare(leftValue, rightValue)); order != 0 {
			return order
		}
		left, right = left[len(leftNumber):], right[len(rightNumber):]
	}
	return cmp.Or(cmp.Compare(len(left), len(right)), cmp.Compare(a, b))
}

// leadingDigits returns the digits at the start of text.
func leadingDigits(text string) string {
	return text[:len(text)-len(strings.TrimLeft(text, "0123456789"))]
}
