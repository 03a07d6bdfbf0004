package project

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

const (
	composerFile = "composer.json"
	// defaultCodeDirectory is searched if composer.json names no directory.
	defaultCodeDirectory = "src"
	vendorDirectory      = "vendor"
)

// codeDirectories returns the directories of the application's own classes. None contains another.
func (s *codeSearch) codeDirectories() []string {
	declared, err := s.dir.autoloadDirectories()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.skipUnreadable(composerFile, err)
	}
	if len(declared) == 0 {
		return []string{defaultCodeDirectory}
	}
	var names []string
	for _, name := range declared {
		hasParent := slices.ContainsFunc(names, func(parent string) bool { return strings.HasPrefix(name, parent+"/") })
		switch {
		case !fs.ValidPath(name):
			s.skip(composerFile, fmt.Sprintf("%q is outside the project", name))
		case slices.Contains(strings.Split(name, "/"), vendorDirectory):
			s.skip(composerFile, fmt.Sprintf("%q is in %s", name, vendorDirectory))
		case !hasParent:
			names = append(names, name)
		}
	}
	if slices.Contains(names, ".") {
		return []string{"."}
	}
	return names
}

// autoloadDirectories returns the directories of autoload.psr-4 in composer.json, cleaned and sorted.
func (d *directory) autoloadDirectories() ([]string, error) {
	source, err := d.read(composerFile)
	if err != nil {
		return nil, err
	}
	var composer struct {
		Autoload struct {
			PSR4 map[string]directoryList `json:"psr-4"`
		} `json:"autoload"`
	}
	if json.Unmarshal(source.Content, &composer) != nil {
		// The decoder's message can quote the file, which may contain credentials.
		return nil, errors.New("autoload.psr-4 cannot be parsed")
	}
	var names []string
	for _, list := range composer.Autoload.PSR4 {
		for _, name := range list {
			names = append(names, path.Clean(name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// directoryList is one directory or a list of directories in composer.json.
type directoryList []string

func (l *directoryList) UnmarshalJSON(data []byte) error {
	var name string
	if json.Unmarshal(data, &name) == nil {
		*l = directoryList{name}
		return nil
	}
	return json.Unmarshal(data, (*[]string)(l))
}
