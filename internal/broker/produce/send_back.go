// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// firstRetryLevel is the delay level of the first retry. The level of each further retry is one higher.
const firstRetryLevel = 3

// SendBackRequest asks the broker to deliver a message again, because a consumer has failed to process it.
type SendBackRequest struct {
	protocol.SendBackRequest
	Version int32 // the protocol version of the client
	Client  group.Asker
	// NoFallback is true if the client cannot send the message to the retry topic of another broker.
	NoFallback bool
}

// SendBack handles a consumer's request to retry a message, by storing a copy of the message. The copy waits in the
// queue of a delay level, and then goes to the group's retry topic. If the message has used up its retries, the copy
// goes to the group's dead-letter topic.
//
// The result "taken" says who responds to the client:
//   - If it is true, the caller must not respond. The response is sent through the given redelivery.Reply.
//   - If it is false, the caller must respond with the returned error, or with success if the error is nil.
//
// SendBack may block.
func (h *Sender) SendBack(req *SendBackRequest, reply redelivery.Reply) (taken bool, err error) {
	if err := h.admit(); err != nil {
		return false, err
	}
	g := h.d.Groups.FindFor(req.Client, []byte(req.Group))
	if g == nil {
		return false, groupMissing(req.Group)
	}
	identity := h.d.Settings()
	retry, err := h.writableRetryTopic(g, req.UnitMode)
	if err != nil {
		return false, err
	}
	original, err := redelivery.Read(h.d.Store, req.Offset)
	_, broken := errors.AsType[*message.RecordError](err)
	switch {
	case errors.Is(err, store.ErrNoMessage), broken:
		return false, protocol.Errorf(protocol.SystemError, "%s, %d", protocol.ErrNothingToRetry, req.Offset)
	case err != nil:
		return false, protocol.Errorf(protocol.SystemError, "%s %d: %v", protocol.ErrViewFailed, req.Offset, err)
	}
	to, since, err := h.target(&req.SendBackRequest, original, g, retry, req.Version)
	if err != nil {
		return false, err
	}
	if protocol.IsDeadLetterTopic(to.Topic) && redelivery.IsOwnLetter(g.GroupName, string(original.Topic), original.Properties) {
		return false, nil
	}
	// A broker without write permission, for example one that is being drained, refuses retries. The client then sends
	// the message to the retry topic on another broker.
	//
	// No client has such a fallback for dead letters, and some have none at all. Those requests are accepted anyway.
	if !protocol.CanWrite(identity.Perm) && !protocol.IsDeadLetterTopic(to.Topic) && !req.NoFallback {
		return false, sendForbidden(identity)
	}
	m, err := redelivery.Copy(original, to, h.d.Settings().Store.PropertyLimit())
	if err != nil {
		return false, err
	}
	request := &redelivery.Request{
		ID:         redelivery.RequestID{Topic: to.Topic, TopicSince: since, PhysicalOffset: req.Offset},
		Reply:      reply,
		CopyExists: h.repeatWindow(to),
		Answer:     func(a *store.Appended) (int32, string) { return h.answer(m, a) },
	}
	if !h.sentBack.Begin(request) {
		return true, nil
	}
	h.d.Stats.SendBack(g.GroupName, string(original.Topic))
	if protocol.IsDeadLetterTopic(to.Topic) {
		h.deadLettered(g.GroupName, redelivery.Origin(original))
	}
	h.inFlight.Add(1)
	h.d.Store.Append(m, request)
	h.d.Store.Commit()
	return true, nil
}

// writableRetryTopic returns the topic for the retries of a group, or nil if the group wants no retries.
func (h *Sender) writableRetryTopic(g *group.Config, unit bool) (*topic.Config, error) {
	if g.RetryQueueNums <= 0 {
		return nil, nil
	}
	t, err := h.RetryTopic(g, unit)
	if err == nil && !protocol.CanWrite(t.Perm) {
		err = protocol.Errorf(protocol.NoPermission, "the topic[%s] sending message is forbidden", t.TopicName)
	}
	return t, err
}

// deadLetterRepeatWindow is how long the broker remembers a send-back request that has created a dead letter. If the
// client repeats the request within this time, the broker does not store a second dead letter.
const deadLetterRepeatWindow = 10 * time.Minute

// repeatWindow returns how long the broker ignores repeats of a send-back request, instead of storing another copy of
// the message.
func (h *Sender) repeatWindow(to redelivery.Target) time.Duration {
	if to.Level == 0 {
		return deadLetterRepeatWindow
	}
	// A consumer may ask twice for a retry of the same message. Suppose that the first request schedules a retry in
	// 10 s:
	//   - Within these 10 s, ignore a second request, because the retry is still to come.
	//   - After these 10 s, accept a second request, because it may report a new failure. For example, a rebalance may
	//     have delivered the original message again.
	//
	// Subtract 1 ms, because store times are rounded down to whole milliseconds, so the retry can be due that much
	// early.
	return h.d.Levels().Delay(to.Level) - time.Millisecond
}

// answer returns the response code and remark for a send-back request. Its arguments are the copy of the message for
// the retry or dead-letter topic, and the outcome of storing that copy.
func (h *Sender) answer(m *store.Message, a *store.Appended) (code int32, remark string) {
	h.inFlight.Add(-1)
	h.count(m.Topic, m.QueueID, stats.Delay, 1, a)
	// Report success even if no slave is available, because the master has stored the copy. After an error, the client
	// would send the message to the retry topic itself, and the master would deliver both copies. While the slave is
	// down, every retry would double the copies: 2, then 4, then 8.
	if a.Status == store.OK || a.Status == store.SlaveNotAvailable {
		return protocol.Success, ""
	}
	remark = a.Status.String()
	if a.Err != nil {
		remark += ": " + a.Err.Error()
	}
	return protocol.SystemError, remark
}

// RetryTopic returns the retry topic of a consumer group, and creates it if necessary. It waits until the topic is on
// disk, because recovery after a crash ignores the messages of unknown topics.
func (h *Sender) RetryTopic(g *group.Config, unit bool) (*topic.Config, error) {
	t := h.d.Topics.GetBytes([]byte(protocol.RetryTopic(g.GroupName)))
	if t == nil {
		flag := int32(0)
		if unit {
			flag = protocol.TopicFlagUnitSub
		}
		t = h.d.Topics.EnsureRetryIf(h.d.Groups.Exists, g.GroupName, g.RetryQueueNums, g.ConsumeMessageOrderly, flag)
		if t == nil {
			return nil, cmp.Or[error](nametable.CheckRetries(g.GroupName), groupMissing(g.GroupName))
		}
	}
	return t, h.d.Topics.WaitDurable(t)
}

// target returns where to store a message that a consumer has sent back. Usually that is the retry topic, after a
// delay. It is the dead-letter topic if the message has used up its retries, or if the client asks for that.
//
// topicSince is the physical offset at which the commit log ended when the chosen topic was created. If a topic is
// deleted and created again, this value distinguishes the new topic from the old one.
func (h *Sender) target(
	req *protocol.SendBackRequest, r *message.Record, g *group.Config, retry *topic.Config, version int32,
) (to redelivery.Target, topicSince int64, err error) {
	to = redelivery.Target{StoreHost: h.d.StoreHost, Reason: message.CleanFailureReason(req.FailureReason)}
	failures := redelivery.Failures(r)
	if retry == nil || failures >= retryLimit(g, version, req.MaxReconsumeTimes) || req.DelayLevel < 0 {
		dead, err := h.d.Topics.EnsureDLQ(g.GroupName)
		if err != nil {
			return to, 0, err
		}
		to.Topic = dead.TopicName
		return to, dead.Since, nil
	}
	to.Topic = retry.TopicName
	to.QueueID = rand.Int32N(max(g.RetryQueueNums, 1))
	switch {
	case req.DelayLevel > 0:
		to.Level = int(req.DelayLevel)
	case h.d.Settings().QuickRetries:
		to.Level = 1
	default:
		to.Level = firstRetryLevel + int(failures)
	}
	to.Level = h.d.Levels().Clamp(to.Level)
	return to, retry.Since, nil
}

// retryLimit returns how often a message of a group is retried. requested is the limit in the client's request, or nil.
// A negative one means that the client has none, as the default -1 of RocketMQ's consumers does.
func retryLimit(g *group.Config, version int32, requested *int32) int32 {
	if version >= protocol.V3_4_9 && requested != nil && *requested >= 0 {
		return *requested
	}
	return g.RetryLimit()
}
