// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"maps"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LastValues is the kind of a warning that the last values of keys in a compacted topic become unreadable.
const LastValues Kind = "last-values"

// compacted returns a warning if the queues of a compacted topic change, because each queue is compacted by itself.
func compacted(topic string, before, after Configs) (warnings Warnings) {
	was, will := keyQueues(before), keyQueues(after)
	for broker, old := range before {
		switch {
		case !protocol.IsCompacted(old.Attributes):
		case after[broker].ReadQueueNums < old.ReadQueueNums:
			return Warnings{{LastValues, protocol.Say("topic %s is compacted, and nobody could read the values in the removed queues",
				topic)}}
		case len(was) > 0 && len(will) > 0 && !maps.Equal(was, will):
			warnings = Warnings{{Order, protocol.Say(
				"topic %s is compacted, and a key that goes to another queue keeps its old value in the present one",
				topic)}}
		}
	}
	return warnings
}
