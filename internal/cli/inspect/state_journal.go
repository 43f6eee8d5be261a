// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// readJournals reads the journals and applies new changes to the table.
func (s *StateFile) readJournals() error {
	for _, path := range statefile.JournalPaths(s.Path) {
		var records int
		whole, size, err := statefile.ReadJournal(vfs.OS, path, func(at int64, record []byte) {
			records++
			c := Change{Path: path, At: at, Value: Table{}}
			if err := javajson.Unmarshal(record, &c.Value); err != nil {
				c.Fault = err.Error()
			} else {
				c.Counts, c.Fault = s.apply(c.Value)
			}
			s.Changes = append(s.Changes, c)
		})
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		for i := range s.Generations {
			if g := &s.Generations[i]; g.Path == path {
				if g.Records = records; whole < size {
					g.Fault = tornTail(whole, size)
				}
			}
		}
	}
	return nil
}

// apply applies a change to the table, unless the file already contains it or another server has written the file since.
func (s *StateFile) apply(c Table) (counts bool, fault string) {
	if filepath.Base(s.Path) == "table.json" && number(c, "number") > 0 {
		return s.applyMetadata(c), ""
	}
	version, ok := c["version"].(Table)
	if filepath.Base(s.Path) == "deletions.json" {
		version, ok = c["dataVersion"].(Table)
	}
	if !ok {
		return false, "change without a version"
	}
	if s.Err != nil && !errors.Is(s.Err, fs.ErrNotExist) {
		return false, "" // the table cannot be read
	}
	if s.Table == nil {
		s.Table = Table{}
	}
	before, _ := s.Table["dataVersion"].(Table)
	if before != nil && (number(version, "counter") <= number(before, "counter") || number(version, "timestamp") < number(before, "timestamp")) {
		return false, ""
	}
	switch filepath.Base(s.Path) {
	case "topics.json":
		fault = change(s.Table, c, "topicConfigTable", "topic", "topicName")
	case "subscriptionGroup.json":
		fault = s.changeGroup(c)
	case "deletions.json":
		s.changeDeletions(c)
	default:
		fault = "unknown kind of journal"
	}
	if fault == "" {
		s.Table["dataVersion"] = version
	}
	return fault == "", fault
}

// applyMetadata applies an update of the metadata, unless the file already contains it. A deletion stays as an entry.
func (s *StateFile) applyMetadata(c Table) (counts bool) {
	if s.Table == nil || number(c, "number") <= number(s.Table, "number") {
		return false
	}
	entries, _ := s.Table["entries"].([]any)
	if c["whole"] == true {
		entries = nil
	}
	changed, _ := c["entries"].([]any)
	for _, e := range changed {
		entry, _ := e.(Table)
		entries = append(slices.DeleteFunc(entries, func(e any) bool {
			old, _ := e.(Table)
			return textOf(old, "kind") == textOf(entry, "kind") && textOf(old, "key") == textOf(entry, "key")
		}), e)
	}
	s.Table["entries"], s.Table["number"], s.Table["revision"] = entries, c["number"], c["revision"]
	return true
}

// change adds the entry in a change to a table, or deletes the one that it names.
func change(t, c Table, table, field, name string) (fault string) {
	if entry, ok := c[field].(Table); ok && textOf(entry, name) != "" {
		below(t, table)[textOf(entry, name)] = entry
		return ""
	}
	if gone := textOf(c, "deleted"); gone != "" {
		delete(below(t, table), gone)
		return ""
	}
	return "empty change"
}

func (s *StateFile) changeGroup(c Table) (fault string) {
	group := textOf(c, "forbiddenGroup")
	if group == "" {
		delete(below(s.Table, "forbiddenTable"), textOf(c, "deleted"))
		return change(s.Table, c, "subscriptionGroupTable", "group", "groupName")
	}
	if topics, ok := c["forbidden"].(Table); ok && len(topics) > 0 {
		below(s.Table, "forbiddenTable")[group] = topics
	} else {
		delete(below(s.Table, "forbiddenTable"), group)
	}
	return ""
}

// changeDeletions applies a change to the pending deletions and the tombstones.
func (s *StateFile) changeDeletions(c Table) {
	if c["replace"] == true {
		s.Table = Table{"replace": true}
	}
	pending, _ := s.Table["begun"].([]any)
	idOf := func(deletion any) string {
		t, _ := deletion.(Table)
		return textOf(t, "id")
	}
	without := func(id string) []any { return slices.DeleteFunc(pending, func(d any) bool { return idOf(d) == id }) }
	begun, _ := c["begun"].([]any)
	for _, d := range begun {
		pending = append(without(idOf(d)), d)
	}
	s.Table["begun"] = without(textOf(c, "ended"))
	tombstones, _ := c["tombstones"].(Table)
	maps.Copy(below(s.Table, "tombstones"), tombstones)
}

// below returns a table within a table. It creates it if it does not exist.
func below(t Table, name string) Table {
	inner, ok := t[name].(Table)
	if !ok {
		inner = Table{}
		t[name] = inner
	}
	return inner
}

func number(t Table, name string) int64 {
	n, _ := t[name].(int64)
	return n
}

func textOf(t Table, name string) string {
	text, _ := t[name].(string)
	return text
}
