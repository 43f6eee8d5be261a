// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// merger applies a record to the content of a file. fields is the record as a Table.
type merger func(file Table, record []byte, fields Table) error

// mergers has the files of a statefile.Table, each with the function that applies a record of its journal.
var mergers = map[string]merger{
	"consumerOffset.json":    patch(mergeOffsets),
	"lmqConsumerOffset.json": patch(mergeOffsets),
	"agreed.json":            patch(mergeEntries),
	"coordinatedGroups.json": patch(mergeSet),
	"offsetNotes.json":       patch(mergeSet),
	"learnt.json":            patch(mergeSet),
	"producers.json":         patch(appendProducers),
	"queueEnds.json":         patch(mergeEntries),
	"segments.json":          patch(mergeRanges),
	"tiered.json":            func(file Table, record []byte, _ Table) error { return decoded(applyCatalog)(file, record) },
}

// patch returns the merger for records that have the form of their file. It needs to know none of their fields.
func patch(merge func(file, change Table)) merger {
	return func(file Table, _ []byte, fields Table) error {
		merge(file, fields)
		return nil
	}
}

// readChanges applies the journal of a statefile.Table.
func (s *StateFile) readChanges(merge merger) error {
	i := slices.IndexFunc(s.Generations, func(g Generation) bool { return g.Role == RoleJournal })
	if i < 0 || s.Table == nil {
		return nil
	}
	g := &s.Generations[i]
	status, err := statefile.PeekChanges(vfs.OS, s.Path, s.Used, func(at int64, record []byte) error {
		c := Change{Path: g.Path, At: at, Value: Table{}}
		err := decodeChange(record, c.Value, true)
		if err == nil {
			err = merge(s.Table, record, c.Value)
		}
		if err != nil {
			c.Fault = err.Error()
		}
		c.Counts = err == nil
		s.Changes = append(s.Changes, c)
		return nil
	})
	if s.Table["producers"] != nil {
		keepNewestProducers(s.Table)
	}
	switch g.Records = len(s.Changes); {
	case err != nil:
		return err
	case status.Stale:
		g.Role = RoleStale
	case status.Damaged != nil:
		g.Fault, g.damaged = status.Damaged.Error(), true
	case status.End < status.Size:
		g.Fault = tornTail(status.End, status.Size)
	}
	return nil
}

// decodeChange decodes an object, and keeps the null members that javajson.Unmarshal omits: with nested, also those of its members.
func decodeChange(object []byte, into Table, nested bool) error {
	return javajson.EachMember(object, func(key, text []byte) error {
		if nested && bytes.HasPrefix(text, []byte("{")) {
			return decodeChange(text, below(into, string(key)), false)
		}
		var value any
		err := javajson.Unmarshal(text, &value)
		into[string(key)] = value
		return err
	})
}

func tornTail(end, size int64) string {
	return fmt.Sprintf("%d bytes from byte %d on are not a complete record", size-end, end)
}

// mergeEntries replaces entries. null and an empty object delete.
func mergeEntries(table, change Table) {
	for key, value := range change {
		object, isObject := value.(Table)
		if table[key] = value; value == nil || isObject && len(object) == 0 {
			delete(table, key)
		}
	}
}

// mergeSet applies a change in the default layout of package statemap.
func mergeSet(file, change Table) {
	set := below(file, "set")
	for _, key := range listOf(change, "removed") {
		delete(set, fmt.Sprint(key))
	}
	maps.Copy(set, asTable(change["set"]))
}

// appendProducers adds entries of idempotent producers. To search the list for each of them would take too long.
func appendProducers(file, change Table) {
	file["producers"] = append(listOf(file, "producers"), listOf(change, "producers")...)
}

// keepNewestProducers follows the last call of appendProducers. An entry without runs deletes.
func keepNewestProducers(file Table) {
	type key struct {
		topic             string
		queueID, producer int64
	}
	keyOf := func(entry any) key {
		e := asTable(entry)
		return key{textOf(e, "topic"), number(e, "queueId"), number(e, "producer")}
	}
	last := map[key]int{} // has the index of the newest entry with each key
	all := listOf(file, "producers")
	for i, entry := range all {
		last[keyOf(entry)] = i
	}
	kept := []any{}
	for i, entry := range all {
		if last[keyOf(entry)] == i && len(listOf(asTable(entry), "runs")) > 0 {
			kept = append(kept, entry)
		}
	}
	file["producers"] = kept
}

// mergeTables replaces entries in the tables of a file, and its other fields.
func mergeTables(file, change Table) {
	for name, value := range change {
		if entries, ok := value.(Table); ok {
			mergeEntries(below(file, name), entries)
		} else {
			mergeEntries(file, Table{name: value})
		}
	}
}

// mergeOffsets is mergeTables for consumer offsets. A record has only the skips that have changed, and one without
// that field discards all of them.
func mergeOffsets(file, change Table) {
	earlier := asTable(asTable(file["skips"])["byKey"])
	mergeTables(file, change)
	if change["skips"] == nil {
		delete(file, "skips")
	} else if len(earlier) > 0 {
		all := maps.Clone(earlier)
		maps.Copy(all, asTable(asTable(change["skips"])["byKey"]))
		below(file, "skips")["byKey"] = all
	}
}

// mergeRanges applies a change to the catalog of segments, whose ranges are sorted by topic and queue.
func mergeRanges(file, change Table) {
	byQueue := func(a, b any) int {
		x, y := asTable(a), asTable(b)
		return cmp.Or(cmp.Compare(textOf(x, "topic"), textOf(y, "topic")), cmp.Compare(number(x, "queue"), number(y, "queue")))
	}
	ranges := listOf(file, "ranges")
	for _, r := range listOf(change, "ranges") {
		i, found := slices.BinarySearchFunc(ranges, r, byQueue)
		switch empty := number(asTable(r), "first") >= number(asTable(r), "next"); {
		case found && empty:
			ranges = slices.Delete(ranges, i, i+1)
		case found:
			ranges[i] = r
		case !empty:
			ranges = slices.Insert(ranges, i, r)
		}
	}
	file["ranges"] = ranges
	file["decided"] = max(number(file, "decided"), number(change, "decided"))
}

func listOf(t Table, name string) []any {
	list, _ := t[name].([]any)
	return list
}

// asTable returns an empty table for a value of another type.
func asTable(value any) Table {
	if t, ok := value.(Table); ok {
		return t
	}
	return Table{}
}
