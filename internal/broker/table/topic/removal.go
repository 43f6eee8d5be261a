// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RefuseSends makes SendRefusal return an error for the named topics, until end is called. The caller can then decide
// by the messages of a topic whether to delete it. The refusal is no setting and is only in memory, so it cannot outlast
// a deletion that fails or is given up. A second call must wait for the end of the first.
func (t *Table) RefuseSends(names []string) (end func()) {
	refused := make(map[string]bool, len(names))
	for _, name := range names {
		refused[name] = true
	}
	t.refused.Store(&refused)
	return func() { t.refused.Store(nil) }
}

// SendRefusal returns a *protocol.Error while RefuseSends applies to a topic, and otherwise nil. It takes no lock.
func (t *Table) SendRefusal(name string) error {
	if refused := t.refused.Load(); refused == nil || !(*refused)[name] {
		return nil
	}
	return protocol.Errorf(protocol.ServiceNotAvailable,
		"topic %s was deleted, and this broker is removing its old messages: try again later", name)
}

// BeginRemoval blocks the creation of topics of these names until end is called: while the queues of a deleted topic are being
// removed, the first messages of a new one would go with them. If the removal is not finished, their creation is refused until a later
// one is: a new topic would have the old messages. Only retry topics are created in any case.
func (t *Table) BeginRemoval(names ...string) (end func(finished bool)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waitRemovedLocked(names...)
	for _, name := range names {
		t.removing[name], t.unfinished[name] = struct{}{}, struct{}{}
	}
	return func(finished bool) {
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, name := range names {
			if delete(t.removing, name); finished || t.Get(name) != nil {
				delete(t.unfinished, name)
			}
		}
		t.removed.Broadcast()
	}
}

// AwaitRemoval blocks while the topic is being deleted. The topic still exists afterwards if its deletion has failed.
func (t *Table) AwaitRemoval(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waitRemovedLocked(name)
}

// waitRemovedLocked waits until no topic of these names is being removed. It unlocks t.mu meanwhile.
func (t *Table) waitRemovedLocked(names ...string) {
	removing := func(name string) bool {
		_, ok := t.removing[name]
		return ok
	}
	for slices.ContainsFunc(names, removing) {
		t.removed.Wait()
	}
}

// awaitNameLocked is like waitRemovedLocked, and returns an error if the topic must not be created.
func (t *Table) awaitNameLocked(name string) error {
	t.waitRemovedLocked(name)
	if _, unfinished := t.unfinished[name]; unfinished && t.names.Get(name) == nil {
		return protocol.Errorf(protocol.ServiceNotAvailable,
			"topic %s is still being deleted, which waits for the disk or for the other brokers of the group: try again later", name)
	}
	return nil
}
