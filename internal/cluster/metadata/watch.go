// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"maps"
	"slices"
)

// Watcher collects the changes of some kinds. Of several changes of an entry it keeps the last one.
type Watcher struct {
	// C has an element when Take may return something, and when Store.Shared has changed.
	C chan struct{}

	store   *Store
	kinds   []Kind
	pending map[name]Entry // guarded by store.mu
}

// Watch returns a Watcher whose first Take returns all entries of the kinds, recorded deletions included. The caller closes it.
func (s *Store) Watch(kinds ...Kind) *Watcher {
	w := &Watcher{C: make(chan struct{}, 1), store: s, kinds: kinds, pending: map[name]Entry{}}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watchers[w] = struct{}{}
	for _, e := range s.table.entries {
		w.add(*e)
	}
	w.wake()
	return w
}

func (w *Watcher) add(e Entry) {
	if slices.Contains(w.kinds, e.Kind) {
		w.pending[e.name()] = e
		w.wake()
	}
}

func (w *Watcher) wake() {
	select {
	case w.C <- struct{}{}:
	default:
	}
}

// Take returns the entries that have changed since the last call, sorted by kind and key. It may also return unchanged ones. It does not block.
func (w *Watcher) Take() []Entry {
	w.store.mu.Lock()
	pending := w.pending
	w.pending = map[name]Entry{}
	w.store.mu.Unlock()
	return slices.SortedFunc(maps.Values(pending), compareEntries)
}

// Close ends the collection.
func (w *Watcher) Close() {
	w.store.mu.Lock()
	defer w.store.mu.Unlock()
	delete(w.store.watchers, w)
}
