// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// mergers has the files of a statefile.Table, each with the function that applies a record of its journal.
var mergers = map[string]func(table, change Table){
	"consumerOffset.json":    mergeTables,
	"lmqConsumerOffset.json": mergeTables,
	"agreed.json":            mergeEntries,
	"queueEnds.json":         mergeEntries,
	"tiered.json":            mergeCatalog,
}

// readChanges applies the journal of a statefile.Table.
func (s *StateFile) readChanges(merge func(table, change Table)) error {
	i := slices.IndexFunc(s.Generations, func(g Generation) bool { return g.Role == RoleJournal })
	if i < 0 || s.Table == nil {
		return nil
	}
	g := &s.Generations[i]
	status, err := statefile.PeekChanges(vfs.OS, s.Path, s.Used, func(at int64, record []byte) error {
		c := Change{Path: g.Path, At: at, Value: Table{}}
		if err := decodeChange(record, c.Value, true); err != nil {
			c.Fault = err.Error()
		} else {
			c.Counts = true
			merge(s.Table, c.Value)
		}
		s.Changes = append(s.Changes, c)
		return nil
	})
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

// mergeCatalog applies a change to the catalog of tiered topics.
func mergeCatalog(catalog, change Table) {
	catalog["place"], catalog["number"] = change["place"], max(number(catalog, "number"), number(change, "number"))
	topics := listOf(catalog, "topics")
	for _, element := range listOf(change, "topics") {
		changed := asTable(element)
		i := slices.IndexFunc(topics, func(t any) bool { return textOf(asTable(t), "name") == textOf(changed, "name") })
		if i < 0 {
			i, topics = len(topics), append(topics, Table{"name": changed["name"]})
		}
		if changed["deleted"] == true {
			topics = slices.Delete(topics, i, i+1)
			continue
		}
		t := asTable(topics[i])
		t["last"] = max(number(t, "last"), number(changed, "last"))
		t["ends"] = mergeSorted(listOf(t, "ends"), listOf(changed, "ends"), "queue")
		objects := mergeSorted(listOf(t, "objects"), listOf(changed, "objects"), "number")
		kept, _ := searchBy(objects, "number", number(changed, "expired")+1)
		t["objects"] = objects[kept:]
	}
	catalog["topics"] = topics
}

// mergeSorted adds or replaces objects in a list that is sorted by a field.
func mergeSorted(list, changed []any, field string) []any {
	for _, element := range changed {
		if i, found := searchBy(list, field, number(asTable(element), field)); found {
			list[i] = element
		} else {
			list = slices.Insert(list, i, element)
		}
	}
	return list
}

func searchBy(list []any, field string, value int64) (int, bool) {
	return slices.BinarySearchFunc(list, value, func(element any, value int64) int { return cmp.Compare(number(asTable(element), field), value) })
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
