// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import "github.com/goddard-mq/goddard/internal/vsync"

// newTypes has the types of the queues of topics whose last settings are in the log of a slave, but may not be in its table yet.
type newTypes struct{ byTopic vsync.Map }

// newType is the type by the last state record of a topic.
type newType struct {
	batch          bool
	physicalOffset int64 // of the record
}

func (n *newTypes) get(topic string) (found newType, ok bool) {
	v, ok := n.byTopic.Load(topic)
	if ok {
		found = v.(newType)
	}
	return found, ok
}

// applied is called when the table has the change of a topic at a physical offset. The log may have a later one.
func (n *newTypes) applied(topic string, physicalOffset int64) {
	if found, ok := n.get(topic); ok && found.physicalOffset <= physicalOffset {
		n.byTopic.CompareAndDelete(topic, found)
	}
}

// copied is called when the table has all changes below a physical offset.
func (n *newTypes) copied(physicalOffset int64) {
	n.byTopic.Range(func(topic, _ any) bool {
		n.applied(topic.(string), physicalOffset-1)
		return true
	})
}

// clear is called when the table has all changes, or when the log may lose some.
func (n *newTypes) clear() { n.byTopic.Clear() }

// QueueTypeError means that the broker has to be opened again, which builds the queues of a topic again.
type QueueTypeError struct{ Topic string }

func (e *QueueTypeError) Error() string {
	return "the queues of topic " + e.Topic + " must be built again, because they have another type than the topic"
}

// checkQueueTypes returns a *QueueTypeError if topics have queues of the wrong type. That happens if their messages were copied before their
// settings. createdAt has the physical offsets where the topics begin. Queues of a deleted topic are ignored if the log here, which ends at
// end, has not reached the new one.
func (s *State) checkQueueTypes(createdAt map[string]int64, end int64) error {
	for name := range s.store.OtherTypes() {
		if _, changed := s.newTypes.get(name); !changed && createdAt[name] <= end {
			return &QueueTypeError{name}
		}
	}
	return nil
}
