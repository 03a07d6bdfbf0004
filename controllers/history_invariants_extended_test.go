//go:build integration && extended

package controllers

import (
	"strings"
)

// neededRecords returns the ids of the needed records that start with prefix.
func (s *installation) neededRecords(prefix string) (ids []string) {
	for id := range s.required {
		if strings.HasPrefix(id, prefix) {
			ids = append(ids, id)
		}
	}
	return ids
}
