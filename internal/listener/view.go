// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// viewInGroups serves a VIEW_MESSAGE_BY_ID that names no broker group. The request has only a physical offset, and with
// newer clients a topic. So all groups whose messages get the address of this port are asked.
func (s *session) viewInGroups(x *remoting.Exchange, groups []*group) {
	topic := x.Request.Fields.Text("topic")
	s.askAll(x, groups, 0, func(answers []answer) *remoting.Command { return onlyMessage(answers, topic) })
}

// onlyMessage returns the answer of the one group that has the requested message. If that group is not certain, it
// returns a refusal, because the client could not tell that it has got the wrong message.
func onlyMessage(answers []answer, topic string) *remoting.Command {
	var found, ofTopic []answer
	for _, a := range answers {
		switch {
		case a.succeeded():
			found = append(found, a)
			if isOfTopic(a.Body, topic) {
				ofTopic = append(ofTopic, a)
			}
		case !protocol.ErrNoMessageAt.In(a.Remark):
			return a.Command // this group may have the message
		}
	}
	if len(ofTopic) > 0 {
		found = ofTopic
	}
	switch len(found) {
	case 0:
		return answers[0].Command
	case 1:
		return found[0].Command
	}
	return &remoting.Command{Code: protocol.SystemError, Remark: fmt.Sprintf(
		"the offset id fits a message of %s and a message of %s, because these broker groups share one port: "+
			"use 'goddard message get' with --broker, or add group-ports to --listener", found[0].group, found[1].group)}
}

// isOfTopic reports whether an encoded message is stored in a topic, or waits for its delivery to that topic.
func isOfTopic(encoded []byte, topic string) bool {
	var r message.Record
	if _, err := message.DecodeRecord(encoded, &r, false); err != nil || topic == "" {
		return false
	}
	destination, _ := message.FindProperty(r.Properties, message.PropRealTopic)
	return string(r.Topic) == topic || string(destination) == topic
}
