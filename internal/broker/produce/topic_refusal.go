// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// admitTopic refuses a new message for a topic whose unread messages fill the disk, or whose namespace is full. s.topic is
// the topic that the client has named, so this includes delayed, timed and half messages, and those of lite topics. It also
// includes a dead letter that is resent to the topic, which any client could imitate. The retry topic of its group accepts it.
//
// What the broker appends for messages that it has accepted earlier, such as commits and due timers, does not pass here.
func (h *Sender) admitTopic(s *sending) error {
	name := s.topic.TopicName
	overLimit, err := h.d.NamespaceRefusal(name), h.d.TopicRefusal(name)
	if (overLimit == nil && err == nil) || redelivery.HoldsCopies(name) || s.cancels() {
		return nil
	}
	if overLimit != nil {
		return overLimit
	}
	return &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: h.nameHolds(err.Error(), err, s.req.User, name)}
}

// nameHolds returns the remark for the refusal err of a send, with the names of the holds that its sender may see.
func (h *Sender) nameHolds(remark string, err error, user, topic string) string {
	return protocol.NameHolds(remark, err, func(hold *protocol.LogHold) bool { return h.d.MaySee(user, topic, hold) })
}
