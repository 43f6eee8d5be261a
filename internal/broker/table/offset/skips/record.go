// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package skips

import (
	"cmp"
	"maps"
	"slices"
	"sync"
)

// maxBytes limits the size of an encoded record, in which a skip takes about skipBytes.
const (
	maxBytes  = 1 << 20
	skipBytes = 128
)

// Part is the stored form of a whole record, or of its changes.
type Part struct {
	// Since is the physical offset of the first message for which no skip is missing.
	Since int64 `json:"since"`
	// ByKey has all skips of some groups, by TOPIC@GROUP. An empty list removes the key.
	ByKey map[string][]Skip `json:"byKey,omitempty"`
}

// Sink is a place to which the changes of a record are written.
type Sink int

// The values of Sink.
const (
	Log Sink = iota
	File
	sinks
)

// Record holds the skips of a broker group. The zero value is an empty record that is complete for no message. All
// methods may be called concurrently, and take no other lock than that of the record.
type Record struct {
	mu sync.Mutex
	// leads is true at the master. Only there does Add have an effect.
	leads bool
	// logged reports whether the master writes its changes to the log. It is set with leads, and must not block.
	logged func() bool
	// stored is true if the record is saved and replicated. It is false at the slave of a Java broker.
	stored bool
	since  int64
	byKey  map[string][]Skip // The lists are replaced, and never modified.
	bytes  int
	// changed has the keys that each sink lacks. It is nil if the sink is up to date.
	changed [sinks]map[string]struct{}
}

// Lead is called when the broker becomes the master. A record that was not stored, or that may lack changes, is
// complete only from logEnd on.
func (r *Record) Lead(logEnd int64, lacksChanges bool, logged func() bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leads = true
	r.logged = logged
	if !r.stored || lacksChanges {
		r.stored = true
		r.since = max(r.since, logEnd)
		r.markLocked()
	}
}

// Add notes a move of an offset, and reports whether that has changed the record. A move backwards only removes the
// skips of the messages that are delivered again.
func (r *Record) Add(key string, s Skip) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := with(r.byKey[key], s)
	if !r.leads || len(list)+len(r.byKey[key]) == 0 {
		return false
	}
	r.setLocked(key, list)
	if r.bytes > maxBytes {
		r.dropOldestLocked()
	}
	return true
}

// Remove forgets the skips of a key.
func (r *Record) Remove(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byKey[key] != nil {
		r.setLocked(key, nil)
	}
}

// Over returns the latest skip over a message, or nil. complete reports whether the record lacks no such skip.
func (r *Record) Over(key string, queue int32, offset, physicalOffset int64) (over *Skip, complete bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	complete = r.stored && physicalOffset >= r.since
	for _, s := range slices.Backward(r.byKey[key]) {
		if s.Queue == queue && s.From <= offset && offset < s.To && physicalOffset < s.LogEnd {
			return &s, complete
		}
	}
	return nil, complete
}

func (r *Record) setLocked(key string, list []Skip) {
	if old := r.byKey[key]; old != nil {
		r.bytes -= len(key) + skipBytes*len(old)
		delete(r.byKey, key)
	}
	if len(list) > 0 {
		if r.byKey == nil {
			r.byKey = map[string][]Skip{}
		}
		r.bytes += len(key) + skipBytes*len(list)
		r.byKey[key] = list
	}
	r.markLocked(key)
}

// markLocked notes that Part.Since and some keys may have changed.
func (r *Record) markLocked(keys ...string) {
	if !r.stored {
		return
	}
	for sink := range sinks {
		if sink == Log && !(r.leads && r.logged()) { // A slave that connects later copies the whole record.
			continue
		}
		if r.changed[sink] == nil {
			r.changed[sink] = map[string]struct{}{}
		}
		for _, key := range keys {
			r.changed[sink][key] = struct{}{}
		}
	}
}

// dropOldestLocked drops at least a tenth of the skips, so that it is rarely needed.
func (r *Record) dropOldestLocked() {
	all := slices.Concat(slices.Collect(maps.Values(r.byKey))...)
	slices.SortFunc(all, func(a, b Skip) int { return cmp.Compare(a.LogEnd, b.LogEnd) })
	r.since = max(r.since, all[len(all)/10].LogEnd)
	for key, list := range r.byKey {
		kept := slices.DeleteFunc(slices.Clone(list), func(s Skip) bool { return s.LogEnd <= r.since })
		if len(kept) < len(list) {
			r.setLocked(key, kept)
		}
	}
}

// Changed reports whether a sink lacks a change.
func (r *Record) Changed(sink Sink) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed[sink] != nil
}

// Take returns what has changed since the last call for a sink. It returns nil only if the record is not stored.
//
// A skip is added before its offset moves. So a writer that reads the offsets first never stores one without its skip.
func (r *Record) Take(sink Sink) *Part {
	r.mu.Lock()
	defer r.mu.Unlock()
	keys := r.changed[sink]
	r.changed[sink] = nil
	if !r.stored {
		return nil
	}
	p := &Part{Since: r.since}
	if len(keys) > 0 {
		p.ByKey = map[string][]Skip{}
	}
	for key := range keys {
		p.ByKey[key] = append([]Skip{}, r.byKey[key]...)
	}
	return p
}

// All is like Take for the whole record.
func (r *Record) All() *Part {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.stored {
		return nil
	}
	p := &Part{Since: r.since}
	if len(r.byKey) > 0 {
		p.ByKey = maps.Clone(r.byKey)
	}
	return p
}

// Apply applies a result of Take, or with whole a result of All. nil ends the record. Apply reports whether the file
// lacks a change now.
func (r *Record) Apply(p *Part, whole bool) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if whole || p == nil {
		for key := range r.byKey {
			r.setLocked(key, nil)
		}
	}
	if p == nil {
		r.markLocked()
		r.stored = false
		r.since = 0
		return r.changed[File] != nil
	}
	if !r.stored || r.since != p.Since {
		r.stored = true
		r.since = p.Since
		r.markLocked()
	}
	for key, list := range p.ByKey {
		r.setLocked(key, list)
	}
	return r.changed[File] != nil
}
