// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// maxResetIDs is the number of resets that are remembered. A tool repeats its request only for some seconds.
const maxResetIDs = 256

// resetIDs holds the request ids of the latest resets. They are saved and replicated with the offsets.
//
// An id must never be stored without its reset, because the repeated request would then succeed without any effect. So
// ResetOnce adds the id after the reset, and each writer reads the ids before the offsets.
type resetIDs struct {
	// resetting is held during ResetOnce.
	resetting vsync.Mutex

	mu         sync.Mutex // No other lock is taken while mu is held.
	latest     []int64
	unrecorded []int64 // for TakeChanges
	unsaved    []int64 // for Flush
}

// HasReset reports whether the reset with a request id has taken effect, here or at an earlier master.
func (t *Table) HasReset(id int64) bool { return slices.Contains(t.resetIDs.all(), id) }

// ResetOnce calls reset, unless a call with the same request id has succeeded before. The id 0 stands for a request
// without an id. done reports whether this call has made the reset.
func (t *Table) ResetOnce(id int64, reset func() error) (done bool, err error) {
	r := &t.resetIDs
	r.resetting.Lock()
	defer r.resetting.Unlock()
	if t.HasReset(id) {
		return false, nil
	}
	if err := reset(); err != nil {
		return false, err
	}
	if id == 0 {
		return true, nil
	}
	t.addResetIDs([]int64{id})
	if t.recorded() {
		r.add(&r.unrecorded, []int64{id})
		t.notifyChanged()
	}
	return true, nil
}

// addResetIDs remembers ids, and has the next Flush save them.
func (t *Table) addResetIDs(ids []int64) {
	if len(ids) == 0 {
		return
	}
	r := &t.resetIDs
	r.add(&r.latest, ids)
	r.add(&r.unsaved, ids)
	t.touch()
}

// add appends ids to one of the lists of r, and drops the oldest ones beyond maxResetIDs.
func (r *resetIDs) add(list *[]int64, ids []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		if id != 0 && !slices.Contains(*list, id) {
			*list = append(*list, id)
		}
		if len(*list) > maxResetIDs {
			*list = (*list)[1:]
		}
	}
}

// take empties one of the lists of r, and returns what it contained.
func (r *resetIDs) take(list *[]int64) []int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	taken := *list
	*list = nil
	return taken
}

func (r *resetIDs) all() []int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.latest)
}
