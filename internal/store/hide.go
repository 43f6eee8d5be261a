// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

// HideBefore hides the messages of a topic below a physical offset as if they had expired, until the store is closed. Queue offsets do not change.
func (t *queueTable) HideBefore(topic string, physicalOffset int64) {
	if start, _ := t.topicStart(topic); start < physicalOffset {
		t.setTopicStart(topic, physicalOffset)
	}
}
