// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// SKIP_MESSAGES (900803), PREVIEW_SKIP (900804), RENEW_HELD_MESSAGES (900805), GET_CONSUME_MODE (900806). All are Goddard's own.

package clients

import (
	"log/slog"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset/skips"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// PopControlHandler serves the requests above.
type PopControlHandler struct {
	View   *groupview.View
	State  *state.State
	Modes  *group.Modes
	Config *config.Live[brokerconfig.Config]
	Logger *slog.Logger
}

// Skip serves protocol.SkipMessages and protocol.PreviewSkip.
func (h PopControlHandler) Skip(x *remoting.Exchange) (*remoting.Command, error) {
	preview := x.Request.Code == protocol.PreviewSkip
	return handler.AnswerQuery(x, func(req *protocol.SkipHeader) (_ *protocol.SkipResult, err error) {
		if err := h.checkSkip(req, preview); err != nil {
			return nil, err
		}
		stored, lite := *req, h.View.IsLite(req.Group, req.Topic)
		if lite {
			p, ok := h.View.InLiteTopic(groupview.Place{Topic: req.Topic, QueueID: req.QueueID, Offset: max(req.Offset, 0)})
			if !ok || req.Offset < 0 || req.Count > 1 {
				return nil, protocol.Errorf(protocol.InvalidParameter,
					"group %s reads the lite topics of %s: name one of their messages by the offset that 'goddard group check' shows", req.Group, req.Topic)
			}
			stored.Topic, stored.QueueID, stored.Offset = p.Topic, p.QueueID, p.Offset
		}
		var result protocol.SkipResult
		switch {
		case preview && !lite && h.pullsQueue(req):
		case preview:
			result = h.View.Pop.PreviewSkip(&stored)
		case req.CopyOnly:
			err = h.View.Pop.CopyToDeadLetters(&stored)
		default:
			if result, err = h.skip(&stored); err == nil {
				h.Logger.Info("messages skipped by request", "group", req.Group, "topic", req.Topic, "queue", req.QueueID, "offset", req.Offset,
					"messages", result.Skipped, "dead_letter", req.DeadLetter, "addr", x.Conn.RemoteAddr())
			}
		}
		if lite {
			result.Pops, result.First, result.End = true, req.Offset, req.Offset+1
		}
		return &result, err
	})
}

// skip skips messages of a group that pops. It first notes them as doubtful, so that they do not count as consumed if
// the broker fails before it has noted the result.
func (h PopControlHandler) skip(req *protocol.SkipHeader) (protocol.SkipResult, error) {
	note := func(cause skips.Cause, r protocol.SkipResult) {
		if r.Skipped == 0 {
			return
		}
		s := skips.Skip{Queue: req.QueueID, Cause: cause, From: r.First, To: r.End}
		if r.Skipped < r.End-r.First { // Some messages of the range were acknowledged before.
			s.Received = r.End
		}
		h.View.Offsets.NoteSkip(req.Topic, req.Group, s)
	}
	note(skips.Unknown, h.View.Pop.PreviewSkip(req))
	h.State.RecordSkips()
	result, err := h.View.Pop.Skip(req)
	if err == nil {
		note(skips.Reset, result)
		_ = h.State.SaveOffsets() // The skip itself is safe, and the offsets are saved again at intervals.
	}
	return result, err
}

func (h PopControlHandler) checkSkip(req *protocol.SkipHeader, preview bool) error {
	switch {
	case handler.IsBrokerGroup(req.Group):
		return handler.ErrBrokerGroup
	case h.View.Groups.Get(req.Group).DeliversToAll():
		return handler.ErrSharedOffsets(req.Group)
	case req.Count < 1 || req.Offset < protocol.NextUnfinished || req.Offset < 0 && !preview || req.QueueID < 0:
		return protocol.Errorf(protocol.InvalidParameter, "a skip needs a queue id and an offset of 0 or more, and a count of 1 or more")
	case req.DeadLetter && req.Count > 1, req.CopyOnly && !req.DeadLetter:
		return protocol.Errorf(protocol.InvalidParameter, "dead letters are made one by one")
	case req.DeadLetter && holdsWaiting(req.Topic):
		return protocol.Errorf(protocol.InvalidParameter, "the messages of the system topic %s cannot become dead letters", req.Topic)
	case h.View.Topics.Get(req.Topic) == nil:
		return protocol.Errorf(protocol.TopicNotExist, "topic %.255s does not exist", req.Topic)
	case !preview && h.View.Groups.Get(req.Group) == nil:
		return protocol.Errorf(protocol.SubscriptionGroupNotExist, "group %.255s does not exist", req.Group)
	}
	return nil
}

// holdsWaiting reports whether only the broker itself writes to a topic. No pop reads such a topic.
func holdsWaiting(topic string) bool {
	return protocol.IsNotSendable(topic) || topic == protocol.TopicWheelTimer
}

// pullsQueue reports whether a member pulls from a queue. Leases may be left from a time when the group popped.
func (h PopControlHandler) pullsQueue(req *protocol.SkipHeader) bool {
	_, mark := protocol.SplitPopRetryTopic(req.Group, req.Topic)
	return mark == protocol.NotRetried && len(h.pullMembers(req.Group, req.Topic)) > 0
}

// pullMembers returns the members of a group that pull. Java's push consumers do not say in their heartbeats that the broker lets them pop.
func (h PopControlHandler) pullMembers(group, topic string) []string {
	if requestMode(h.Modes, &h.Config.Load().Pop, topic, group).Mode == protocol.ModePop && h.View.Pop.Pops(group, topic) {
		return nil
	}
	settings, consumers := h.View.Groups.Get(group), h.View.Members.Consumers(group)
	return slices.DeleteFunc(h.View.Members.PullMembers(group), func(id string) bool { return consumers.Paused(settings, id) })
}

// RenewHeld serves protocol.RenewHeldMessages.
func (h PopControlHandler) RenewHeld(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.RenewHeldBody
	if err := handler.DecodeBody(x, &req); err != nil {
		return nil, err
	}
	return nil, h.View.Pop.StartRenewHeld(&req, &committedReply{x.ReplyTo(), handler.OK})
}

// pausesProgram reports whether a group has paused the sender of a request, under its own id or that of a puller.
func pausesProgram(g *group.Config, req *protocol.ConsumeModeHeader) bool {
	if req.MemberID == "" {
		return false
	}
	isPuller := func(entry string) bool { return protocol.IsPullerOf(entry, req.MemberID) }
	return g.Pauses(req.MemberID, req.ClientAddr) || slices.ContainsFunc(g.PausedMembers(), isPuller)
}

// Mode serves protocol.GetConsumeMode.
func (h PopControlHandler) Mode(x *remoting.Exchange) (*remoting.Command, error) {
	return handler.AnswerQuery(x, func(req *protocol.ConsumeModeHeader) (*protocol.ConsumeMode, error) {
		t := h.View.Topics.Get(req.Topic)
		if t == nil {
			return nil, protocol.Errorf(protocol.TopicNotExist, "topic %.255s does not exist", req.Topic)
		}
		g := h.View.Groups.FindToPop(req.Group, t.MessageType == topic.FIFO)
		if g == nil {
			return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "group %.255s does not exist: create it first", req.Group)
		}
		if refusal := h.View.Members.Consumers(req.Group).RefuseOthers(); refusal != nil {
			return nil, refusal
		}
		members := h.pullMembers(req.Group, req.Topic)
		awaited := len(members) == 0 && !g.DeliversToAll() && h.View.Pop.AwaitsPullMembers(req.Group, req.Topic) // a pop would take messages that they have
		mode := &protocol.ConsumeMode{
			Poppable: t.QueueType != topic.BatchQueue && !t.IsRetry() && !holdsWaiting(req.Topic) && g.LiteParent() == "",
			Paused:   awaited || !g.ConsumeEnable || !protocol.CanRead(t.Perm&h.Config.Load().Identity.Perm) || !h.View.Groups.Readable([]byte(req.Group), []byte(req.Topic)),
			Orderly:  g.ConsumeMessageOrderly, Retries: g.RetryLimit(), PullMembers: members,
			MemberPaused: pausesProgram(g, req), DeliversToAll: g.DeliversToAll(),
		}
		if !mode.DeliversToAll {
			return mode, nil
		}
		if !mode.Poppable {
			return nil, protocol.Errorf(protocol.InvalidParameter,
				"group %s has deliver.to=all, which needs POP, and topic %s cannot be popped", req.Group, req.Topic)
		}
		mode.PullMembers = nil // they are refused
		if mode.Paused || req.MemberSince == 0 {
			return mode, nil
		}
		return mode, h.View.Pop.StartMember(x.Context(), req)
	})
}
