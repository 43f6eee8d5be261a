// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import "github.com/goddard-mq/goddard/internal/broker/state"

// retryTable returns the owners of retry topics as a stateful part. They are stored with the topics.
func (b *Broker) retryTable() state.Component {
	report := func(err error) {
		if err != nil {
			b.log.Error("cannot save the owner of a retry topic; the change is saved with the next change of a topic", "err", err)
		}
	}
	clears := func() bool { return b.cfg.Load().Topics.ClearRetryOnDelete }
	unregister := b.gate.Guard.AddRetryTopics(b.retries)
	return state.Component{
		Name:  "retry topics",
		Lead:  func() error { report(b.retries.RecordAll()); return nil },
		Close: func() error { unregister(); return nil },
		Dependents: func(d *state.Deletion) (names []string) {
			// A group with members keeps its retry topics, because their next heartbeat creates the group again.
			if d.Progress && b.members.Consumers(d.Group) == nil {
				return b.retries.OfGroup(d.Group)
			}
			if clears() {
				for _, name := range d.Topics {
					names = append(names, b.retries.OfTopic(name)...)
				}
			}
			return names
		},
		RemoveTopic: func(name string) {
			if b.state.Leads() && clears() {
				report(b.retries.TopicDeleted(name))
			}
		},
		RemoveGroup: func(name string, progress bool) {
			if b.state.Leads() && b.members.Consumers(name) == nil {
				report(b.retries.GroupDeleted(name, progress))
			}
		},
	}
}
