// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ResendJob describes which messages to send again, and how. They are usually dead letters.
type ResendJob struct {
	Group  string
	Spans  []topicadmin.QueueSpan // see Narrow
	Choice Selection              // among them
	// ToTopic sends to the original topic, where all groups receive the message. Otherwise it is sent to the retry
	// topic, and only the group receives it. Attempts are counted from zero in both cases.
	ToTopic bool
	// Rate is the maximum number of messages per second; 0 means no limit.
	Rate float64
	// DryRun reports what would be sent, and sends nothing.
	DryRun bool
	// Memory, if set, accounts for the messages that the job has read.
	Memory Memory
	// Again also sends the dead letters that were resent before. Otherwise they count as skipped.
	Again bool

	claims *claims
}

// Resent is the result for one dead letter.
type Resent struct {
	*Stored
	Topic string           // that the copy went to; the original one, also when it went there by way of the group's retry topic
	To    topicadmin.Place // where the copy is; the zero Place when it was not sent
	// Code is SUCCESS, or the reason why a stored copy is not yet on disk or on replicas.
	Code int32
	Err  error // why it was not sent
}

// ResendSummary is the result of a ResendJob.
type ResendSummary struct {
	Sent, Failed, Skipped int
	// Next lists where to continue a job that was stopped; empty if it is complete.
	Next []topicadmin.Place
	// Behind lists the places after the last sent message of each completed span, for a later job that sends newer dead
	// letters.
	Behind []topicadmin.Place
	// Unknown is true if the send of the message at Next[0] has an unknown outcome: its copy may be stored or not.
	Unknown bool
}

// Resend sends dead letters again and reports each. The dead letters themselves are not removed. Their brokers store that they were sent,
// see Resends. They refuse a second resend of the same dead letters meanwhile, see ResendJob.Claim.
//
// If only one message cannot be sent, for example because its topic was deleted, it is reported and skipped. An error
// that would also affect the next message stops the job, and so does the end of ctx, which does not interrupt the
// current send. The summary contains where to continue.
//
// The copy keeps body, flag, tags, keys, the application's properties and the id. Its properties DLQ_ORIGIN_TOPIC and
// DLQ_ORIGIN_MESSAGE_ID name the original.
//
// Without ToTopic, the group must exist (ErrNoGroup): brokers would create it with default settings.
func Resend(ctx context.Context, a *admin.Conn, job *ResendJob, report func(Resent) error) (ResendSummary, error) {
	defer job.release(ctx)
	if err := job.Check(ctx, a); err != nil {
		return ResendSummary{Next: begins(job.Spans)}, err
	}
	if err := job.Claim(ctx, a); err != nil {
		return ResendSummary{Next: begins(job.Spans)}, err
	}
	spans := job.claims.workingFirst(job.Spans)
	r := &resending{a: a, job: job, routes: map[string]*route.Route{}, keys: map[string]topicKeys{}}
	for i := range spans {
		if err := r.span(ctx, &spans[i], report); err != nil {
			r.summary.Next = append(r.summary.Next, begins(spans[i+1:])...)
			return r.summary, err
		}
	}
	return r.summary, nil
}

// Check returns an error if the copies of a job would not reach its group.
func (job *ResendJob) Check(ctx context.Context, a *admin.Conn) error {
	if job.ToTopic {
		return nil
	}
	configs, err := groupadmin.Group(ctx, a, admin.AllClusters, job.Group)
	if configs == nil {
		return err
	}
	for _, cfg := range configs {
		if cfg.LiteParent() != "" {
			return admin.Invalid("group %s: %s", job.Group, protocol.ErrLiteRetry.Remark)
		}
	}
	return nil
}

// begins returns the places of the first messages.
func begins(spans []topicadmin.QueueSpan) []topicadmin.Place {
	var places []topicadmin.Place
	for _, s := range spans {
		places = append(places, s.At(s.First))
	}
	return places
}

// resending is a running ResendJob.
type resending struct {
	a       *admin.Conn
	job     *ResendJob
	routes  map[string]*route.Route // by topic; nil where there is none
	summary ResendSummary
	last    time.Time            // when the last one was sent
	keys    map[string]topicKeys // by topic
}

// span sends the messages of one span. If there is an error, Next begins with the place to continue.
func (r *resending) span(ctx context.Context, s *topicadmin.QueueSpan, report func(Resent) error) error {
	next := s.First
	sent := &resendLog{a: r.a, span: s, due: time.Now().Add(storeEvery)}
	defer sent.store(ctx)
	stop := func(err error) error {
		r.summary.Next = append(r.summary.Next, s.At(next))
		return err
	}
	choice := r.job.Choice
	choice.Skip = nil // the loop counts the skipped messages
	for m, err := range choice.Messages(ctx, r.a, []topicadmin.QueueSpan{*s}, r.job.Memory) {
		if err != nil {
			return stop(err)
		}
		next = m.QueueOffset
		skip, err := r.awaitTurn(ctx, s.At(next))
		if err != nil {
			return stop(err)
		}
		if skip {
			r.summary.Skipped++
			next++
			continue
		}
		done := Resent{Stored: m, Topic: m.Origin()}
		if !r.job.DryRun {
			done.To, done.Code, done.Err = r.sendWithinMemory(ctx, s.Broker, m)
		}
		if done.Err != nil && !aboutMessage(done.Err) {
			r.summary.Unknown = errors.As(done.Err, new(unanswered))
			return stop(fmt.Errorf("send %s again: %w", m.Place(), done.Err))
		}
		if done.Err != nil {
			r.summary.Failed++
		} else {
			r.summary.Sent++
		}
		if done.Err == nil && !r.job.DryRun {
			sent.add(ctx, m.QueueOffset)
		}
		next++
		if err := report(done); err != nil {
			return stop(err)
		}
	}
	r.summary.Behind = append(r.summary.Behind, s.At(next))
	return nil
}

// awaitTurn waits until a message may be sent, or reports that the job leaves it out.
func (r *resending) awaitTurn(ctx context.Context, p topicadmin.Place) (skip bool, err error) {
	if skip, err = r.skips(ctx, p); skip || err != nil {
		return skip, err
	}
	if err := r.pace(ctx); err != nil {
		return false, err
	}
	return r.skips(ctx, p) // The claim may have expired during the wait.
}

// skips reports whether the job leaves out a message. It returns an error if the job has lost its claim.
func (r *resending) skips(ctx context.Context, p topicadmin.Place) (bool, error) {
	if skip := r.job.Choice.Skip; skip != nil && skip(p) {
		return true, nil
	}
	c := r.job.claims.byBroker[p.Broker]
	if c == nil {
		return false, nil
	}
	marks, err := c.ensure(ctx)
	return !r.job.Again && marks.Find(p) != nil, err
}

// pace waits until the next message may be sent.
func (r *resending) pace(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if r.job.Rate > 0 && !r.job.DryRun {
		wait := time.NewTimer(time.Until(r.last.Add(time.Duration(float64(time.Second) / r.job.Rate))))
		defer wait.Stop()
		select {
		case <-wait.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		r.last = time.Now()
	}
	return nil
}

// ErrNoOrigin is returned for a dead letter that does not contain its original topic.
var ErrNoOrigin = errors.New("its original topic is unknown")

// ErrNotWritable is returned if the original topic cannot be written.
var ErrNotWritable = errors.New("the topic has no writable queue")

// ErrOrdered is returned if a group has ordered members, and its broker is a Java broker. Those
// turn all messages to the retry topic of such a group into dead letters.
var ErrOrdered = errors.New("the broker turned the copy into a dead letter again, because members of the group consume in order: " +
	"use --to-topic, or stop the members and wait a minute")

// aboutMessage reports whether a failure concerns only this message, not the next one.
func aboutMessage(err error) bool {
	switch protocol.CodeOf(err) {
	case protocol.MessageIllegal, protocol.TopicNotExist:
		return true
	}
	return errors.Is(err, ErrNoOrigin) || errors.Is(err, admin.ErrNoTopic) || errors.Is(err, ErrNotWritable)
}

// unanswered is a failure after which it is unknown whether the message was stored.
type unanswered struct{ error }

// Unwrap returns the cause.
func (u unanswered) Unwrap() error { return u.error }

// sendWithinMemory calls send, and repeats it while the broker has no memory for the copy. The end of ctx stops the
// repetitions, but does not interrupt a request.
func (r *resending) sendWithinMemory(ctx context.Context, from admin.Broker, m *Stored) (topicadmin.Place, int32, error) {
	for {
		p, code, err := r.send(context.WithoutCancel(ctx), from, m)
		maybeStored := errors.As(err, new(unanswered))
		if maybeStored || !lacksMemory(err) || !sleep.For(ctx, flowControlDelay) {
			return p, code, err
		}
	}
}

// send sends the copy of one dead letter. code is SUCCESS, or another code for a message that was stored.
func (r *resending) send(ctx context.Context, from admin.Broker, m *Stored) (p topicadmin.Place, code int32, err error) {
	origin := m.Origin()
	if origin == "" || protocol.IsRetryTopic(origin) || protocol.IsDeadLetterTopic(origin) {
		return topicadmin.Place{}, 0, ErrNoOrigin
	}
	if !r.job.ToTopic {
		return r.sendToGroup(ctx, from, m)
	}
	rt, err := r.route(ctx, origin)
	if err != nil {
		return topicadmin.Place{}, 0, err
	}
	queues, err := r.queuesFor(ctx, rt, from, m)
	for _, q := range queues {
		b, _ := rt.Broker(q.BrokerName)
		if b.Master() == "" {
			return topicadmin.Place{}, 0, fmt.Errorf("%s: %w", q.BrokerName, admin.ErrNoMaster)
		}
		if p, code, _, err = r.sendTo(ctx, admin.Broker{Cluster: b.Cluster, Name: b.Name, Addr: b.Master()}, q, m); err != nil {
			break
		}
	}
	return p, code, err
}

// sendToGroup sends to the retry topic at the broker with the dead letter, and checks that the copy is there.
func (r *resending) sendToGroup(ctx context.Context, from admin.Broker, m *Stored) (topicadmin.Place, int32, error) {
	retry := protocol.RetryTopic(r.job.Group)
	q := protocol.MessageQueue{Topic: retry, BrokerName: from.Name, QueueID: -1}
	p, code, physicalOffset, err := r.sendTo(ctx, from, q, m)
	if err != nil {
		return topicadmin.Place{}, 0, err
	}
	copied, err := view(ctx, r.a, from, retry, physicalOffset)
	switch {
	case err != nil:
		return p, code, unanswered{fmt.Errorf("check the copy: %w", err)}
	case string(copied.Topic) != retry:
		return p, code, ErrOrdered
	}
	return copied.Place(), code, nil
}

func (r *resending) route(ctx context.Context, topic string) (*route.Route, error) {
	rt, known := r.routes[topic]
	if !known {
		data, err := r.a.TopicRoute(ctx, topic)
		switch {
		case err == nil:
			rt = route.New(topic, data)
		case !errors.Is(err, admin.ErrNoTopic):
			return nil, err
		}
		r.routes[topic] = rt
	}
	if rt == nil {
		return nil, fmt.Errorf("topic %s: %w", topic, admin.ErrNoTopic)
	}
	return rt, nil
}

// sendTo sends a copy to one queue, -1 for any.
func (r *resending) sendTo(ctx context.Context, b admin.Broker, q protocol.MessageQueue, m *Stored) (p topicadmin.Place, code int32, physicalOffset int64, err error) {
	return store(ctx, r.a, b, q, &outgoing{
		sysFlag: m.SysFlag & (message.FlagCompressed | message.CompressionMask | message.FlagMultiTags),
		born:    m.BornTimestamp, flag: m.Flag, properties: r.properties(m), body: m.Body,
	})
}

// staysBehind lists the properties that are not copied: those about the old position, the attempts and the failure, and
// requests that were already executed, such as a delay.
var staysBehind = []string{
	message.PropDelay, message.PropRealTopic, message.PropRealQueueID, message.PropRetryTopic, message.PropOriginID,
	message.PropReconsumeTime, message.PropMaxReconsumeTimes, message.PropFailureReason, message.PropWait,
	message.PropTransaction, message.PropTransactionID, message.PropPreparedQueueOff, message.PropCheckTimes, message.PropCheckImmunity,
	message.PropTimerDelaySec, message.PropTimerDelayMs, message.PropTimerDeliverMs, message.PropTimerOutMs, message.PropTimerEnqueueMs,
	message.PropTimerDequeueMs, message.PropTimerRollTimes, message.PropTimerDelUniqueKey, message.PropTimerDelayLevel, "__STARTDELIVERTIME",
	message.PropPopCK, message.PropPopCKOffset, message.PropFirstPopTime, message.PropInnerNum, message.PropInnerBase,
	message.PropMultiQueueOffset, message.PropCluster, message.PropRegion, message.PropTraceOn, message.PropMinOffset, message.PropMaxOffset,
	message.PropConsumeStart, message.PropArriveTime, message.PropPushReplyTime, message.PropForwardQueueID, message.PropRedirect,
	message.PropCRC32, message.PropTopicSysFlag, message.PropGroupSysFlag, message.PropDLQOriginTopic, message.PropDLQOriginID,
}

// copiedProperties returns the properties with which a stored message is sent again.
func copiedProperties(stored []byte) []byte {
	p := message.NormalizeProperties(nil, stored, staysBehind...)
	return message.AppendProperty(p, message.PropCluster, protocol.ResendAlways)
}

// properties returns the properties of the copy.
func (r *resending) properties(m *Stored) []byte {
	p := copiedProperties(m.Properties)
	if protocol.IsDeadLetterTopic(string(m.Topic)) {
		p = message.AppendProperty(p, message.PropDLQOriginTopic, m.Origin())
		p = message.AppendProperty(p, message.PropDLQOriginID, originIDOf(m))
	}
	if !r.job.ToTopic { // members of the group see the original topic
		p = message.AppendProperty(p, message.PropRetryTopic, m.Origin())
		p = message.AppendProperty(p, message.PropOriginID, originIDOf(m))
	}
	return p
}

// originIDOf returns the id of the message that became the dead letter.
func originIDOf(m *Stored) string {
	return cmp.Or(m.Property(message.PropUniqueKey), m.OriginID(), m.OffsetID())
}
