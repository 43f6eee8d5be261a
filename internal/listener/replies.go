// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

// A consumer sends the reply of a request-reply call to any broker group, which can pass it on only to its own members.
// So a producer joins all groups at its first request, and that request waits until it has.

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// joinCheck is the interval at which a waiting request checks whether its producer has joined all groups.
const joinCheck = 5 * time.Millisecond

// sendFields returns the header fields with the topic and the properties of a send, or "" for any other request.
func sendFields(code int32) (topic, properties string) {
	switch code {
	case protocol.SendMessageV2, protocol.SendBatchMessage:
		return "b", "i"
	case protocol.SendMessage, protocol.SendMessages:
		return "topic", "properties"
	}
	return "", ""
}

// serveAmongMany is serve for a request that names its group, while Server.choosesGroups holds.
func (l *link) serveAmongMany(x *remoting.Exchange) {
	s, req := l.session, &x.Request
	if topicField, propertiesField := sendFields(req.Code); topicField != "" {
		s.noteSend(req, topicField)
		properties, _ := req.Fields.Get(propertiesField)
		if _, awaitsReply := message.FindProperty(properties, message.PropReplyTo); awaitsReply && l.holdRequest(x) {
			return
		}
	}
	l.serve(x)
}

// holdRequest makes the producer of a request message join all groups, and reports whether it passes the message on
// later. Messages wait only during slowGroupWait after the first one, because a group may be down.
func (l *link) holdRequest(x *remoting.Exchange) bool {
	s := l.session
	if s.firstRequest.IsZero() {
		s.firstRequest = time.Now()
		s.needs.mu.Lock()
		s.needs.usesAll = true
		s.needs.mu.Unlock()
		s.rejoin()
	}
	until := s.firstRequest.Add(slowGroupWait)
	waits := func() bool { return time.Now().Before(until) && s.isJoining() }
	if !waits() {
		return false
	}
	x.Editor = l.editorFor(x.Request.Code)
	kept, ok := keep(x)
	if !ok {
		return false
	}
	go func() {
		for running := true; running && waits(); {
			running = sleep.For(s.server.relaying, joinCheck)
		}
		l.serveKept(kept)
	}()
	return true
}

// isJoining reports whether a link of the session is connecting.
func (s *session) isJoining() bool {
	return slices.ContainsFunc(s.allLinks(), func(l *link) bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.connecting
	})
}
