// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"cmp"
	"slices"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/cluster/staterecord"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// The functions in this file apply the servers' own record types to a Table, which keeps unknown fields.

// versionedJournals has the files whose records have a data version.
var versionedJournals = map[string]struct {
	versionField string
	apply        func(file Table, record []byte) error
}{
	"topics.json":            {"version", decoded(applyTopic)},
	"subscriptionGroup.json": {"version", decoded(applyGroup)},
	"deletions.json":         {"dataVersion", decoded(applyDeletions)},
}

// decoded returns a function that decodes a record and passes it to apply.
func decoded[R any](apply func(Table, R) error) func(file Table, record []byte) error {
	return func(file Table, record []byte) error {
		var r R
		if err := javajson.Unmarshal(record, &r); err != nil {
			return err
		}
		return apply(file, r)
	}
}

// namedEntries gives access to a table in a file. Each entry has its name in the field nameField.
func namedEntries(file Table, table, nameField string) staterecord.Entries[Table] {
	nameOf := func(entry *Table) string { return textOf(*entry, nameField) }
	return staterecord.Entries[Table]{
		Name:   nameOf,
		Put:    func(entry *Table) { below(file, table)[nameOf(entry)] = *entry },
		Delete: func(name string) { delete(below(file, table), name) },
	}
}

func applyTopic(file Table, r staterecord.Topic[Table]) error {
	return r.Apply(namedEntries(file, tables["topics.json"], "topicName"))
}

func applyGroup(file Table, r staterecord.Group[Table]) error {
	forbidden := below(file, "forbiddenTable")
	return r.Apply(namedEntries(file, tables["subscriptionGroup.json"], "groupName"), staterecord.Restrictions{
		Get: func(group string) map[string]int32 {
			stored := asTable(forbidden[group])
			topics := map[string]int32{}
			for topic := range stored {
				topics[topic] = int32(number(stored, topic))
			}
			return topics
		},
		Set: func(group string, topics map[string]int32) {
			delete(forbidden, group)
			for topic, bits := range topics {
				below(forbidden, group)[topic] = int64(bits)
			}
		},
	})
}

func applyDeletions(file Table, r staterecord.Deletions[any]) error {
	tombstones := below(file, "tombstones")
	pending := r.Apply(listOf(file, "begun"), staterecord.DeletionTable[any]{
		ID: func(deletion any) string { return textOf(asTable(deletion), "id") },
		Clear: func() {
			clear(tombstones)
			clear(file)
			file["replace"] = true
		},
		SetTombstone: func(name string, at int64) { tombstones[name] = at },
	})
	file["begun"] = pending
	file["tombstones"] = tombstones
	return nil
}

func applyCatalog(file Table, r staterecord.Catalog[any, any]) error {
	file["place"] = r.Place
	file["number"] = max(number(file, "number"), r.Number)
	topics := listOf(file, "topics")
	numberOf := func(object any) int64 { return number(asTable(object), "number") }
	for _, changed := range r.Topics {
		i := slices.IndexFunc(topics, func(t any) bool { return textOf(asTable(t), "name") == changed.Name })
		if i < 0 {
			i = len(topics)
			topics = append(topics, Table{"name": changed.Name})
		}
		if changed.Deleted {
			topics = slices.Delete(topics, i, i+1)
			continue
		}
		t := asTable(topics[i])
		t["last"] = max(number(t, "last"), changed.Last)
		t["ends"] = mergeEnds(listOf(t, "ends"), changed.Ends)
		t["objects"] = changed.MergeObjects(listOf(t, "objects"), numberOf)
	}
	file["topics"] = topics
	return nil
}

// mergeEnds adds or replaces the ends of queues in a list that is sorted by queue.
func mergeEnds(ends, changed []any) []any {
	byQueue := func(a, b any) int { return cmp.Compare(number(asTable(a), "queue"), number(asTable(b), "queue")) }
	for _, end := range changed {
		if i, found := slices.BinarySearchFunc(ends, end, byQueue); found {
			ends[i] = end
		} else {
			ends = slices.Insert(ends, i, end)
		}
	}
	return ends
}

// applyMetadata applies an update of the metadata, unless the file already contains it. A deletion stays as an entry.
func applyMetadata(file Table, record []byte, fields Table) (counts bool, fault string) {
	r, err := metadata.DecodeRecord(record)
	if err != nil {
		return false, err.Error()
	}
	if file == nil || !r.IsNewer(number(file, "number")) {
		return false, ""
	}
	entries := listOf(file, "entries")
	if r.Whole {
		entries = nil
	}
	nameOf := func(e any) [2]string { return [2]string{textOf(asTable(e), "kind"), textOf(asTable(e), "key")} }
	for _, entry := range listOf(fields, "entries") { // Unlike r.Entries, these have their unknown fields.
		name := nameOf(entry)
		entries = slices.DeleteFunc(entries, func(old any) bool { return nameOf(old) == name })
		entries = append(entries, entry)
	}
	file["entries"] = entries
	file["number"] = r.Number
	file["revision"] = r.Revision
	return true, ""
}
