// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// addLiteQueue makes the store add a message with a lite topic to the light message queue of that lite topic. RocketMQ also accepts
// such a message if it has no light message queues, and never delivers it.
func (s *sending) addLiteQueue(t *topic.Config) error {
	if t.MessageType != topic.Lite {
		return nil
	}
	name, ok := message.FindProperty(s.req.Properties, message.PropLiteTopic)
	if !ok {
		return nil
	}
	if lmq := s.cfg.Store.LMQ; !lmq.Enable || !lmq.Dispatch {
		return protocol.ErrLiteDisabled
	}
	if err := protocol.CheckLiteTopic(string(name)); err != nil {
		return err
	}
	s.sent.lmqs = []byte(protocol.LiteQueue(t.TopicName, string(name)))
	s.all.Put([]byte(message.PropMultiDispatch), s.sent.lmqs)
	return nil
}
