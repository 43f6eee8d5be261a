// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cutover

import (
	"sort"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pageTopics is the number of topics in one response to GET_PROMOTED_QUEUES.
const pageTopics = 200

// serveQueueEnds finds the ends in the queues themselves, so the response stays the same while new messages arrive.
func (t *Table) serveQueueEnds(x *remoting.Exchange) (*remoting.Command, error) {
	promotions := t.now.Load().Promotions
	if len(promotions) == 0 {
		return nil, protocol.Errorf(protocol.IllegalOperation, "this broker group was never promoted")
	}
	_, topics, next := t.d.Topics.After(x.Request.Fields.Text("after"), pageTopics)
	page := protocol.PromotedQueues{Ends: map[string][]int64{}, Next: next}
	for _, c := range topics {
		if name := c.TopicName; !t.d.Topics.IsSystem(name) && !protocol.IsRetryTopic(name) {
			for queue := range min(c.ReadQueueNums, protocol.MaxQueues) {
				page.Ends[name] = append(page.Ends[name], t.endAt(name, queue, promotions[len(promotions)-1].At))
			}
		}
	}
	return &remoting.Command{Body: javajson.Marshal(&page, javajson.Bare)}, nil
}

// endAt returns the first offset of a queue whose message is not below a physical offset.
func (t *Table) endAt(topic string, queue int32, physicalOffset int64) int64 {
	first, end := t.d.Store.QueueRange(topic, queue)
	return first + int64(sort.Search(int(end-first), func(i int) bool {
		entries := t.d.Store.Entries(topic, queue, first+int64(i), 1)
		return len(entries) > 0 && entries[0].PhysicalOffset >= physicalOffset
	}))
}
