// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package split

import (
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Fold makes the new queues of a grown topic count as their parents, so that a key stays with its group.
type Fold struct {
	// Queues is the number of queues before the growth. A queue counts as its id modulo Queues.
	Queues int32 `json:"queues"`
	// From is the physical offset from which the Fold applies. No stored message changes its group that way.
	From int64 `json:"from"`
}

// Folds has the folds of a lane by topic, the oldest first. It is never modified. It is a copy of the topics' growths,
// because a topic loses those when its queues change in another way, while its messages must keep their group.
type Folds map[string][]Fold

// queueOf returns the queue by which a Rule with ByQueue judges a record.
func (f Folds) queueOf(r *message.Record) int32 {
	id := r.QueueID
	for _, fold := range slices.Backward(f[string(r.Topic)]) {
		if Position(r) >= fold.From && fold.Queues > 0 {
			id %= fold.Queues
		}
	}
	return id
}

// With returns f with a further Fold of a topic, unless the last one has the same effect.
func (f Folds) With(topic string, fold Fold) Folds {
	old := f[topic]
	if n := len(old); n > 0 && old[n-1].Queues > 0 && fold.Queues%old[n-1].Queues == 0 {
		return f
	}
	next := Folds{}
	maps.Copy(next, f)
	next[topic] = append(slices.Clip(old), fold)
	return next
}

// Only returns the folds of the topics for which keep returns true.
func (f Folds) Only(keep func(topic string) bool) Folds {
	next := maps.Clone(f)
	maps.DeleteFunc(next, func(topic string, _ []Fold) bool { return !keep(topic) })
	return next
}

// Confined returns f for a log that ends at a physical offset, and whether that differs from f.
func (f Folds) Confined(end int64) (next Folds, changed bool) {
	next = maps.Clone(f)
	for topic, folds := range f {
		next[topic] = slices.Clone(folds)
		for i, fold := range folds {
			changed = changed || fold.From > end
			next[topic][i].From = min(fold.From, end)
		}
	}
	return next, changed
}
