// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/store/keyindex"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// indexCheck compares the index with the records of the log, in the order of the log.
//
// The entries normally have the same order as the records, so both are read sequentially. The records of other entries are
// looked up in the log.
type indexCheck struct {
	files []*IndexFile
	at    int          // index of the current file
	r     *entryReader // nil: no current file
	file  indexFileCheck

	have bool // n and e are the next entry
	n    int32
	e    keyindex.Entry

	missing                int64 // number of consecutive messages that are not in the index
	missingFrom, missingTo int64 // their physical offsets
	wanted                 []int32
	found                  []bool
}

// findIndex lists the index files.
func (v *verifier) findIndex() error {
	dir := v.o.Store.path(indexName)
	v.index = &indexCheck{}
	paths, err := indexFiles(dir)
	if err != nil {
		return fmt.Errorf("list the key index: %w", err)
	}
	for _, path := range paths {
		x, err := openIndexFile(path)
		if err != nil {
			return err
		}
		v.index.files = append(v.index.files, x)
	}
	v.r.IndexFiles = len(v.index.files)
	if err := setSlots(v.index.files, v.o.Slots); err != nil {
		return err
	}
	sizes := sizeCounts{}
	for _, x := range v.index.files {
		sizes[x.Size]++
	}
	needs := &v.r.rebuild
	for _, x := range v.index.files {
		switch common := sizes.mostCommon(); {
		case x.Fault != "":
			v.addIndex(x, v.severityOf(x, math.MaxInt32), 0, x.Fault)
		case x.Size != common:
			v.addIndex(x, Derived, x.Size, fmt.Sprintf("it has %d bytes, others have %d: a broker does not start with it", x.Size, common))
		case x.Slots > 0:
			needs.slots, needs.entries = x.Slots, int32(min((x.Size-x.EntryAt(0))/keyindex.EntrySize, math.MaxInt32))
		}
	}
	return v.nextEntry()
}

func (x *indexCheck) close() {
	if x.r != nil {
		x.r.close()
		x.r = nil
	}
}

// nextEntry reads the next entry. After the last entry of a file it continues with the next file.
func (v *verifier) nextEntry() error {
	x := v.index
	for {
		if x.r == nil {
			if x.at >= len(x.files) {
				x.have = false
				return nil
			}
			var err error
			if x.r, err = x.files[x.at].read(); err != nil {
				return err
			}
			before := (*IndexFile)(nil)
			if x.at > 0 {
				before = x.files[x.at-1]
			}
			x.file.begin(x.files[x.at], before)
		}
		n, e, ok, err := x.r.next()
		if err != nil {
			return err
		}
		if ok {
			x.have, x.n, x.e = true, n, e
			x.file.checkEntry(n, e)
			v.r.Entries++
			return nil
		}
		if err := v.endIndexFile(); err != nil {
			return err
		}
		x.close()
		x.at++
	}
}

// indexRecord compares the entries that point at a record with its keys.
func (v *verifier) indexRecord(r *message.Record) error {
	x := v.index
	for x.have && x.e.Physical < r.PhysicalOffset {
		if err := v.lookUp(); err != nil {
			return err
		}
		if err := v.nextEntry(); err != nil {
			return err
		}
	}
	x.wanted = appendKeys(x.wanted[:0], r)
	x.found = append(x.found[:0], make([]bool, len(x.wanted))...)
	for x.have && x.e.Physical == r.PhysicalOffset {
		v.matchEntry(r)
		if err := v.nextEntry(); err != nil {
			return err
		}
	}
	if message.Transaction(r.SysFlag) != message.TransactionRollback && slices.Contains(x.found, false) {
		if x.missing == 0 {
			x.missingFrom = r.PhysicalOffset
		}
		x.missing, x.missingTo = x.missing+1, r.PhysicalOffset
	} else if len(x.wanted) > 0 {
		v.reportMissing()
	}
	return nil
}

// appendKeys appends the hashes of the unique id and the keys of a message.
func appendKeys(dst []int32, r *message.Record) []int32 {
	if unique := property(r, message.PropUniqueKey); len(unique) > 0 {
		dst = append(dst, keyindex.KeyHash(r.Topic, unique, false))
	}
	for key := range bytes.SplitSeq(property(r, message.PropKeys), []byte(message.KeySeparator)) {
		if len(key) > 0 {
			dst = append(dst, keyindex.KeyHash(r.Topic, key, false))
		}
	}
	return dst
}

// matchEntry compares the next entry with the record that it points at. x.wanted contains the hashes of its keys.
func (v *verifier) matchEntry(r *message.Record) {
	x := v.index
	fits := false
	for i, hash := range x.wanted {
		if hash == x.e.Hash {
			x.found[i], fits = true, true
		}
	}
	if !fits && !isTags(r, x.e.Hash) {
		x.file.addFault(x.n, "key", "it points at "+describe(r)+" at "+strconv.FormatInt(r.PhysicalOffset, 10)+", which has no key with this hash")
		return
	}
	v.r.Matched++
	x.file.checkRecord(x.n, x.e, r)
}

// isTags reports whether a hash is that of the tags of a message. Some brokers also index tags.
func isTags(r *message.Record, hash int32) bool {
	tags := property(r, message.PropTags)
	return len(tags) > 0 && keyindex.KeyHash(r.Topic, tags, true) == hash
}

// lookUp checks the next entry by reading its record from the log.
func (v *verifier) lookUp() error {
	x := v.index
	if x.e.Physical < v.log.Min() && x.e.Physical >= 0 && x.e.Physical >= x.file.x.Header.BeginPhysical || v.isDamaged(x.e.Physical) {
		return nil // the message is deleted or damaged
	}
	var r message.Record
	var err error
	v.record, err = v.log.Record(x.e.Physical, &r, v.record)
	switch {
	case err == nil:
		x.wanted = appendKeys(x.wanted[:0], &r)
		x.found = append(x.found[:0], make([]bool, len(x.wanted))...)
		v.matchEntry(&r)
	case isNoRecord(err):
		x.file.addFault(x.n, "nowhere", fmt.Sprintf("it points at %d: %v", x.e.Physical, err))
	default:
		return err
	}
	return nil
}

// reportMissing adds a finding for consecutive messages that are not in the index.
func (v *verifier) reportMissing() {
	x := v.index
	if x.missing == 0 {
		return
	}
	f := Finding{Severity: Derived, Part: PartIndex, File: v.o.Store.path(indexName), Physical: new(x.missingFrom), Count: x.missing,
		What:   fmt.Sprintf("messages from %d to %d are missing, or have only some of their keys", x.missingFrom, x.missingTo),
		Remedy: remedyRebuild}
	if x.missingFrom >= v.indexedFrom() {
		f.Severity, f.Remedy = Note, "the next start adds them, if messageIndexEnable=true"
	} else {
		v.r.rebuild.index = true
	}
	x.missing = 0
	v.add(f)
}

// indexedFrom returns the physical offset from which the next start adds messages to the index.
func (v *verifier) indexedFrom() int64 {
	x, last := v.index, int64(0)
	has := func(f *IndexFile) bool { return fileNumber(f) == v.mark.Index.File }
	switch {
	case v.mark != nil && v.mark.Index.File != 0 && !slices.ContainsFunc(x.files, has):
		if v.crashed {
			return 0 // the index is rebuilt
		}
		return math.MaxInt64 // also rebuilt after a clean shutdown, but a lost file must be reported
	case len(x.files) == 0:
		return 0
	case v.mark != nil:
		return v.mark.IndexPos
	case !v.crashed:
		return math.MaxInt64
	}
	for _, f := range x.files {
		if v.checkpoint == nil || f.Header.EndTime > v.checkpoint.Java.IndexTime {
			break
		}
		last = f.Header.EndPhysical
	}
	return last
}

func fileNumber(x *IndexFile) int64 {
	n, _ := strconv.ParseInt(x.Name, 10, 64)
	return n
}

// severityOf returns the severity of a fault of entry n. After a crash the next start removes the entries that the
// checkpoint does not cover, so their faults are notes.
func (v *verifier) severityOf(x *IndexFile, n int32) Severity {
	switch {
	case !v.crashed:
		return Derived
	case v.mark != nil && (fileNumber(x) > v.mark.Index.File || fileNumber(x) == v.mark.Index.File && n >= v.mark.Index.Header.Count):
		return Note
	case v.mark == nil && v.checkpoint != nil && x.Header.EndTime > v.checkpoint.Java.IndexTime:
		return Note
	}
	return Derived
}

func (v *verifier) addIndex(x *IndexFile, s Severity, at int64, what string) *Finding {
	f := Finding{Severity: s, Part: PartIndex, File: x.Path, Offset: at, What: what, Remedy: remedyRebuild}
	if s == Note {
		f.Remedy = remedyStart
	} else {
		v.r.rebuild.index = true
	}
	v.add(f)
	return &f
}

// endIndex checks the remaining entries after the end of the log.
func (v *verifier) endIndex() error {
	for v.index.have {
		if err := v.lookUp(); err != nil {
			return err
		}
		if err := v.nextEntry(); err != nil {
			return err
		}
	}
	v.reportMissing()
	return nil
}
