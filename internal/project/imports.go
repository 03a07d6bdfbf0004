package project

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/messenger"
)

// Import reads what an entry of imports: names: a file, or the files that a glob pattern finds. What is
// PHP or XML, outside the folder of the project, or searched through folders below, is not read.
func (p *Project) Import(one messenger.Import) ([]messenger.Source, bool, error) {
	from, err := filepath.Rel(p.folder, one.From)
	if err != nil {
		return nil, false, err
	}
	name := path.Join(path.Dir(filepath.ToSlash(from)), one.Resource)
	if !fs.ValidPath(name) || path.IsAbs(one.Resource) || strings.Contains(one.Resource, "**") || strings.HasSuffix(one.Resource, "/") {
		return nil, false, nil
	}
	names, isPattern, err := p.matches(name)
	if err != nil {
		return nil, false, &messenger.Error{At: one.At, Message: err.Error()}
	}
	if len(names) == 0 && !isPattern && !one.IgnoreMissing {
		return nil, false, &messenger.Error{At: one.At, Message: fmt.Sprintf("%s does not exist: Symfony refuses the import; with ignore_errors: not_found it would not", messenger.MaskValue(p.shown(name)))}
	}
	var sources []messenger.Source
	read := true
	for _, name := range names {
		if path.Ext(name) != ".yaml" && path.Ext(name) != ".yml" && one.Type != "yaml" {
			p.unread(name, "it is imported, and not YAML")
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

// matches are the files that a path or a glob pattern finds, in Symfony's order.
func (p *Project) matches(name string) (names []string, isPattern bool, err error) {
	if !strings.ContainsAny(name, "*?{[") {
		if _, err := fs.Stat(p.files, name); errors.Is(err, fs.ErrNotExist) {
			return nil, false, nil
		} else if err != nil {
			return nil, false, fmt.Errorf("%s cannot be read: %w", messenger.MaskValue(p.shown(name)), err)
		}
		return []string{name}, false, nil
	}
	for _, pattern := range alternatives(name, maxFiles) {
		found, err := fs.Glob(p.files, pattern)
		if err != nil {
			return nil, true, fmt.Errorf("the pattern %s cannot be understood: %w", messenger.MaskValue(pattern), err)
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

// alternatives writes {a,b} out, up to a limit; braces in braces count as text.
func alternatives(pattern string, limit int) []string {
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
		for _, rest := range alternatives(after, limit) {
			if len(written) < limit {
				written = append(written, pattern[:open]+choice+rest)
			}
		}
	}
	return written
}
