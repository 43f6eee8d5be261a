// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

// A message of a lite topic has two places. The state of a group refers to the queue of the lite topic, and tools to the parent topic.

import (
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Place is the position of a message.
type Place struct {
	Topic   string
	QueueID int32
	Offset  int64
}

// recordFrom reads the first message at or after a place.
func (v *View) recordFrom(p Place) (r message.Record, ok bool) {
	data, _ := v.Store.Read(nil, &store.ReadRequest{Topic: p.Topic, QueueID: p.QueueID, Offset: p.Offset, MaxCount: 1, Inspection: true})
	_, err := message.DecodeRecord(data, &r, false)
	return r, err == nil
}

// InParent returns the place in the parent topic for a place in a lite topic, or false if the message cannot be read. It reads the disk.
func (v *View) InParent(p Place) (Place, bool) {
	r, ok := v.recordFrom(p)
	return Place{string(r.Topic), r.QueueID, r.QueueOffset}, ok && message.OffsetInLMQ(r.Properties, p.Topic) == p.Offset
}

// InLiteTopic is the inverse of InParent.
func (v *View) InLiteTopic(p Place) (Place, bool) {
	r, ok := v.recordFrom(p)
	name, _ := message.FindProperty(r.Properties, message.PropLiteTopic)
	queue := protocol.LiteQueue(p.Topic, string(name))
	offset := message.OffsetInLMQ(r.Properties, queue)
	return Place{queue, 0, offset}, ok && r.QueueOffset == p.Offset && offset >= 0
}
