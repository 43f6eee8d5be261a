// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package keyindex

import "github.com/goddard-mq/goddard/internal/wire/message"

// RecordHashes appends the hashes of a record's keys to dst, for an index with any settings. hasTags reports whether the
// last one is that of the tags.
func RecordHashes(dst []int32, r *message.Record) (hashes []int32, hasTags bool) {
	unique, keys, tags := findKeys(r, true)
	return appendHashes(dst, r.Topic, unique, keys, tags), len(tags) > 0
}

// CollectHashes is like Collect, for a record whose results of RecordHashes are known.
func (x *Index) CollectHashes(run *Run, physical, storeTime int64, hashes []int32, hasTags bool) {
	if hasTags && !x.cfg.Tags {
		hashes = hashes[:len(hashes)-1]
	}
	if len(hashes) > 0 {
		run.hashes = append(run.hashes, hashes...)
		run.records = append(run.records, keyedRecord{physical, storeTime, len(hashes)})
	}
}
