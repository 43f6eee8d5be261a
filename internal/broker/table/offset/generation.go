// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A slave keeps the offsets that consumers commit there, and passes them on when there is a master. That can be much later. Meanwhile the
// topic may have been created again, the offsets reset, or the group deleted.
//
// Each of these events begins a new generation of the progress of a group in a topic. Its number is at least the end
// of the log at that time, and later generations have higher numbers. A slave passes on the generation that its own
// tables had, and CommitKept ignores older ones.

// maxGenerations is the number of resets and deleted groups that are remembered. The oldest ones are forgotten.
const maxGenerations = 5_000

// generations are the generations that began with a reset or with the deletion of a group. Those of topics are in their settings.
type generations struct {
	// committing is held from the check of a kept offset until it is set, and while a generation begins.
	committing vsync.Mutex

	mu      vsync.Mutex      // no other lock is taken while it is held
	byKey   map[string]int64 // by TOPIC@GROUP; the topic is "" for the deletion of the group
	changed map[string]int64 // for TakeChanges
	unsaved map[string]int64 // for Flush
	newest  int64
}

// Generation returns the generation of the progress of a group in a topic. It is 0 if that is not known.
func (t *Table) Generation(topic, group string) int64 {
	return max(t.since(topic), t.generations.of(topic, group))
}

func (t *Table) since(topic string) int64 {
	if t.o.Since == nil {
		return 0
	}
	return t.o.Since(topic)
}

func (g *generations) of(topic, group string) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	parent, _, _ := protocol.SplitLiteQueue(topic) // a reset of all lite topics begins one generation, for their parent
	return max(g.byKey[topic+string(separator)+group], g.byKey[parent+string(separator)+group], g.byKey[string(separator)+group])
}

// NewGeneration begins a generation of the progress of a group in a topic, or in all topics if topic is "". A master calls it before it
// resets the offsets or deletes the group. logEnd is the end of its log, with the records that are not written yet.
func (t *Table) NewGeneration(topic, group string, logEnd int64) {
	g, key, recorded := &t.generations, topic+string(separator)+group, t.recorded()
	g.committing.Lock()
	defer g.committing.Unlock()
	g.mu.Lock()
	n := max(logEnd, g.newest) + 1
	g.setLocked(map[string]int64{key: n})
	if recorded {
		if g.changed == nil {
			g.changed = map[string]int64{}
		}
		g.changed[key] = n
	}
	g.mu.Unlock()
	t.touch()
	if recorded {
		t.notifyChanged()
	}
}

// setGenerations adds generations from a file or from the master.
func (t *Table) setGenerations(byKey map[string]int64) {
	if len(byKey) == 0 {
		return
	}
	t.generations.mu.Lock()
	defer t.generations.mu.Unlock()
	t.generations.setLocked(byKey)
	t.touch()
}

func (g *generations) setLocked(byKey map[string]int64) {
	if g.byKey == nil {
		g.byKey = map[string]int64{}
	}
	if g.unsaved == nil {
		g.unsaved = map[string]int64{}
	}
	for key, n := range byKey {
		if len(key) <= maxKey {
			g.byKey[key], g.newest = max(g.byKey[key], n), max(g.newest, n)
			g.unsaved[key] = g.byKey[key]
		}
	}
	if len(g.byKey) > maxGenerations { // a tenth at once, so that this is rare
		oldest := slices.Sorted(maps.Values(g.byKey))[len(g.byKey)-maxGenerations*9/10]
		maps.DeleteFunc(g.byKey, func(_ string, n int64) bool { return n <= oldest })
	}
}

func (g *generations) all() map[string]int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.byKey)
}

// take empties g.changed or g.unsaved, and returns what it contained.
func (g *generations) take(list *map[string]int64) map[string]int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	taken := *list
	*list = nil
	return taken
}

// Kept is an offset that a consumer has committed at a broker while that was not the master.
type Kept struct {
	Topic, Group string
	Queue        int32
	Offset       int64 // at most the end of the queue at the master
	Generation   int64 // by the tables of that broker, at that time
}

// CommitKept commits a kept offset at the master. It is ignored if it is of an earlier generation, if a reset is pending, and if the group is
// further already. queues is the number of queues of the topic. createGroup is called if the generation is right, because the members of a
// new group may have used only the slave so far.
func (t *Table) CommitKept(k *Kept, queues int32, createGroup func()) {
	t.generations.committing.Lock()
	defer t.generations.committing.Unlock()
	since := t.since(k.Topic)
	if k.Generation < t.generations.of(k.Topic, k.Group) || k.Generation != 0 && k.Generation < since {
		return
	}
	createGroup()
	topic, group := []byte(k.Topic), []byte(k.Group)
	if k.Offset == 0 && k.Generation >= since && t.PulledAtStart(topic, group, k.Queue) {
		return
	}
	if at, ok := t.QueryBytes(topic, group, k.Queue); ok && at >= k.Offset || t.PendingReset(topic, group, k.Queue) {
		return
	}
	if k.Queue >= 0 && k.Queue < queues {
		t.CommitBytes(topic, group, k.Queue, k.Offset)
	} else {
		t.CommitStray(topic, group, k.Queue, queues, k.Offset)
	}
}
