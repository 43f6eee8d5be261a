// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/cluster/staterecord"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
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
				c.Counts, c.Fault = s.apply(record, c.Value)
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

// apply applies a record to the table, unless the file already contains it or another server has written the file
// since. fields is the record as a Table.
func (s *StateFile) apply(record []byte, fields Table) (counts bool, fault string) {
	name := filepath.Base(s.Path)
	if name == "table.json" && number(fields, "number") > 0 {
		return applyMetadata(s.Table, record, fields)
	}
	journal, known := versionedJournals[name]
	version, ok := fields[cmp.Or(journal.versionField, "version")].(Table)
	if !ok {
		return false, "change without a version"
	}
	if s.Err != nil && !errors.Is(s.Err, fs.ErrNotExist) {
		return false, "" // the table cannot be read
	}
	if s.Table == nil {
		s.Table = Table{}
	}
	before, ok := s.Table["dataVersion"].(Table)
	if ok && !staterecord.IsNewer(dataVersion(version), dataVersion(before)) {
		return false, ""
	}
	if !known {
		return false, "unknown kind of journal"
	}
	switch err := journal.apply(s.Table, record); {
	case errors.Is(err, staterecord.ErrNoName):
		return false, "empty change"
	case err != nil:
		return false, err.Error()
	}
	s.Table["dataVersion"] = version
	return true, ""
}

func dataVersion(t Table) protocol.DataVersion {
	return protocol.DataVersion{
		Counter:      number(t, "counter"),
		StateVersion: number(t, "stateVersion"),
		Timestamp:    number(t, "timestamp"),
	}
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
