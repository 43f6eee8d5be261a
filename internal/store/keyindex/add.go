// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package keyindex

import (
	"bytes"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// runKeys is the number of keys at which a Run is full. Their slots fit into the processor's first cache.
const runKeys = 256

// Run holds the keys of consecutive records, which are added to the index together. The zero value is empty.
type Run struct {
	hashes  []int32
	records []keyedRecord
}

// keyedRecord is a record of a Run.
type keyedRecord struct {
	physical, storeTime int64
	keys                int // is the number of its elements in Run.hashes
}

// Full reports whether the run should be added before it gets more records.
func (r *Run) Full() bool { return len(r.hashes) >= runKeys }

// Collect appends the keys of a record to a run: the unique key, then each word of KEYS, then the tags. It skips
// records of rolled back transactions.
func (x *Index) Collect(run *Run, r *message.Record) {
	before := len(run.hashes)
	unique, keys, tags := x.keysOf(r)
	run.hashes = appendHashes(run.hashes, r.Topic, unique, keys, tags)
	if n := len(run.hashes) - before; n > 0 {
		run.records = append(run.records, keyedRecord{r.PhysicalOffset, r.StoreTimestamp, n})
	}
}

// Add adds the keys of a run to the index, and empties the run. It skips records before the last one added. After an
// error, failed is the physical offset of the first record that was not added completely.
func (x *Index) Add(run *Run) (failed int64, err error) {
	rest := *run
	*run = Run{rest.hashes[:0], rest.records[:0]}
	if len(rest.records) == 0 {
		return 0, nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if n := len(x.files); n > 0 {
		for len(rest.records) > 0 && rest.records[0].physical < x.files[n-1].head.EndPhysical {
			rest.removeKeys(rest.records[0].keys)
		}
	}
	for len(rest.records) > 0 {
		if err := x.addPartLocked(&rest); err != nil {
			return rest.records[0].physical, err
		}
	}
	return 0, nil
}

// removeKeys removes the first n keys, which must belong to one record.
func (r *Run) removeKeys(n int) {
	r.hashes = r.hashes[n:]
	r.records[0].keys -= n
	if r.records[0].keys == 0 {
		r.records = r.records[1:]
	}
}

// addPartLocked moves the first keys of a run to the current file. It first does everything that can fail, so after an
// error it has added no key.
func (x *Index) addPartLocked(run *Run) error {
	f, err := x.currentLocked()
	if err != nil {
		return err
	}
	if len(f.entries) >= writeBytes {
		if err := f.writeEntries(); err != nil {
			return err
		}
	}
	var memory [runKeys]uint32
	slots := memory[:min(len(run.hashes), len(memory), int(x.cfg.Entries-f.head.Count))]
	for i := range slots {
		slot := uint32(run.hashes[i]) % uint32(f.slots)
		slots[i] = slot
		if f.slotPages[slot/pageSlots] != nil {
			continue
		}
		if err := x.loadSlotLocked(f, int32(slot)); err != nil {
			return err
		}
	}
	f.put(run, slots)
	return nil
}

// loadSlotLocked brings the page of a slot of the current file into memory, and repairs it if it is damaged.
func (x *Index) loadSlotLocked(f *file, slot int32) error {
	if _, err := x.slotLocked(f, slot); err != nil {
		return err
	}
	_, err := f.slotPage(slot) // In a new table, the page does not exist yet.
	return err
}

var indexed = [...]string{message.PropUniqueKey, message.PropKeys, message.PropTags}

// appendHashes appends the hashes of the results of keysOf to dst, in the order of their entries.
func appendHashes(dst []int32, topic, unique, keys, tags []byte) []int32 {
	topicHash := message.HashString(topic)
	if len(unique) > 0 {
		dst = append(dst, keyHash(topicHash, unique, false))
	}
	for len(keys) > 0 {
		var key []byte
		key, keys, _ = bytes.Cut(keys, []byte{' '})
		if len(key) > 0 {
			dst = append(dst, keyHash(topicHash, key, false))
		}
	}
	if len(tags) > 0 {
		dst = append(dst, keyHash(topicHash, tags, true))
	}
	return dst
}

// keysOf returns the properties of a record that are indexed.
func (x *Index) keysOf(r *message.Record) (unique, keys, tags []byte) { return findKeys(r, x.cfg.Tags) }

// findKeys returns the properties of a record that an index with or without tags holds.
func findKeys(r *message.Record, withTags bool) (unique, keys, tags []byte) {
	if message.Transaction(r.SysFlag) == message.TransactionRollback {
		return nil, nil, nil
	}
	var values [len(indexed)][]byte
	message.FindProperties(r.Properties, indexed[:], values[:])
	unique, keys, tags = values[0], bytes.Trim(values[1], " "), values[2]
	if !withTags {
		tags = nil
	}
	return unique, keys, tags
}

// Has reports whether the index has entries for a record, or the record has no keys.
func (x *Index) Has(r *message.Record) (has bool, err error) {
	unique, keys, tags := x.keysOf(r)
	key, isTags := unique, false
	if len(key) == 0 {
		key, _, _ = bytes.Cut(keys, []byte{' '})
	}
	if len(key) == 0 {
		key, isTags = tags, true
	}
	if len(key) == 0 {
		return true, nil
	}
	all, err := x.Query(r.Topic, key, isTags, r.StoreTimestamp, r.StoreTimestamp, func() bool { return true }, func(physical int64) bool {
		has = physical == r.PhysicalOffset
		return !has
	})
	return has || !all, err
}

// HasKeys reports whether a record has keys that are indexed.
func (x *Index) HasKeys(r *message.Record) bool {
	unique, keys, tags := x.keysOf(r)
	return len(unique) > 0 || len(keys) > 0 || len(tags) > 0
}
