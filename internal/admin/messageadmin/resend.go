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
	// Consumed is set for a replay. The brokers then read only the messages that are for the group, and with Origin only the
	// retries of that topic. See protocol.ReadConsumedHeader.
	Consumed bool
	Origin   string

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
	// InDoubt is the number of selected messages from Next[0] on whose outcome is unknown.
	InDoubt int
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
	r := newResending(a, job)
	defer r.sent.store(ctx)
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
	a        *admin.Conn
	job      *ResendJob
	routes   map[string]*route.Route // by topic; nil where there is none
	summary  ResendSummary
	sender   *bulkSender
	sent     *resendLog
	due      time.Time            // is the earliest time of the next send, according to the job's rate
	progress time.Time            // is when the last message was stored
	keys     map[string]topicKeys // by topic
}

func newResending(a *admin.Conn, job *ResendJob) *resending {
	return &resending{
		a:      a,
		job:    job,
		routes: map[string]*route.Route{},
		sender: newBulkSender(a),
		sent:   newResendLog(a),
		keys:   map[string]topicKeys{},
	}
}

// span sends the messages of one span. If there is an error, Next begins with the place to continue.
func (r *resending) span(ctx context.Context, s *topicadmin.QueueSpan, report func(Resent) error) error {
	next := s.First
	stop := func(err error) error {
		r.summary.Next = append(r.summary.Next, s.At(next))
		return err
	}
	choice := r.job.Choice
	choice.Skip = nil // the loop counts the skipped messages
	var read reader
	if r.job.Consumed {
		read = r.job.readConsumed
	}
	for page, err := range choice.pages(ctx, r.a, *s, r.job.Memory, read) {
		if err != nil {
			return stop(err)
		}
		for len(page) > 0 {
			next = page[0].QueueOffset
			skip, err := r.awaitTurn(ctx, s.At(next))
			if err != nil {
				return stop(err)
			}
			if skip {
				r.summary.Skipped++
				next++
				page = page[1:]
				continue
			}
			results, failure := r.step(ctx, s.Broker, page)
			for _, done := range results { // They have been sent, so they count even if a report fails.
				r.count(ctx, s, &done)
				next = done.QueueOffset + 1
				if err == nil {
					err = report(done)
				}
			}
			page = page[len(results):]
			if failure != nil {
				next = page[0].QueueOffset
				return stop(fmt.Errorf("send %s again: %w", page[0].Place(), failure))
			}
			if err != nil {
				return stop(err)
			}
		}
	}
	r.summary.Behind = append(r.summary.Behind, s.At(next))
	return nil
}

// count adds the result for a message of a span to the summary and to the log.
func (r *resending) count(ctx context.Context, s *topicadmin.QueueSpan, done *Resent) {
	if done.Err != nil {
		r.summary.Failed++
		return
	}
	r.summary.Sent++
	if !r.job.DryRun {
		r.sent.add(ctx, s, done.QueueOffset)
	}
}

// step sends a beginning of page, and returns the results of those messages. An error concerns the next message, and ends
// the job. If the broker asks for a pause, step makes it, and returns neither.
func (r *resending) step(ctx context.Context, from admin.Broker, page []*Stored) (results []Resent, err error) {
	if r.job.DryRun {
		return []Resent{{Stored: page[0], Topic: page[0].Origin()}}, nil
	}
	began := time.Now()
	n := 0
	copies, err := r.prepareSeries(context.WithoutCancel(ctx), from, page)
	if err == nil {
		n, err = r.sender.send(ctx, copies)
	}
	for i, m := range page[:n] {
		results = append(results, Resent{Stored: m, Topic: m.Origin(), To: copies[i].at, Code: copies[i].code})
	}
	if n > 0 {
		r.progress = time.Now()
	}
	if r.job.Rate > 0 {
		r.due = began.Add(time.Duration(float64(max(n, 1)) * float64(time.Second) / r.job.Rate))
	}
	open, unknown := errors.AsType[unanswered](err)
	switch {
	case unknown:
		r.summary.Unknown = true
		r.summary.InDoubt = 1 + open.later
	case aboutMessage(err):
		return append(results, Resent{Stored: page[n], Topic: page[n].Origin(), Err: err}), nil
	case lacksMemory(err), errors.Is(err, protocol.ErrQuota) && time.Since(r.progress) < quotaPatience:
		sleep.For(ctx, flowControlDelay)
		return results, nil
	}
	return results, err
}

// quotaPatience is how long after its last stored message a job waits for a quota, which it may have used up itself.
const quotaPatience = 30 * time.Second

// rateSteps is the least number of steps in a second into which a job divides its rate, so that it sends no bursts.
const rateSteps = 100

// prepareSeries returns the copies of the first message of page, and of those that can share its request.
func (r *resending) prepareSeries(ctx context.Context, from admin.Broker, page []*Stored) ([]*outgoing, error) {
	first, err := r.prepare(ctx, from, page[0])
	if err != nil {
		return nil, err
	}
	q := first.queues[0]
	limit := min(len(page), r.sender.window(q.BrokerName))
	if r.job.Rate > 0 {
		limit = max(int(min(float64(limit), r.job.Rate/rateSteps)), 1)
	}
	if r.keys[q.Topic].places != nil { // In a compacted topic, the queue of a key depends on the copies before it.
		limit = 1
	}
	copies := []*outgoing{first}
	for _, m := range page[1:limit] {
		if skip, err := r.skips(ctx, m.Place()); skip || err != nil || (r.job.ToTopic && m.Origin() != q.Topic) {
			break
		}
		copied, err := r.prepare(ctx, from, m)
		if err != nil || !copied.goesWith(first) { // The next step reports an error.
			break
		}
		copies = append(copies, copied)
	}
	return copies, nil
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
	if wait := time.Until(r.due); wait > 0 && !sleep.For(ctx, wait) {
		return ctx.Err()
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

// prepare returns the copy of a message, and tells the sender the masters that it goes to.
func (r *resending) prepare(ctx context.Context, from admin.Broker, m *Stored) (*outgoing, error) {
	origin := m.Origin()
	if origin == "" || protocol.IsRetryTopic(origin) || protocol.IsDeadLetterTopic(origin) {
		return nil, ErrNoOrigin
	}
	copied := &outgoing{
		sysFlag:    m.SysFlag & (message.FlagCompressed | message.CompressionMask | message.FlagMultiTags),
		flag:       m.Flag,
		born:       m.BornTimestamp,
		properties: r.properties(m),
		body:       m.Body,
	}
	if !r.job.ToTopic {
		r.sender.masters[from.Name] = from
		copied.queues = []protocol.MessageQueue{{Topic: protocol.RetryTopic(r.job.Group), BrokerName: from.Name, QueueID: -1}}
		return copied, nil
	}
	rt, err := r.route(ctx, origin)
	if err != nil {
		return nil, err
	}
	r.sender.learn(rt)
	copied.queues, err = r.queuesFor(ctx, rt, from, m)
	return copied, err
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
	message.PropReadFrom,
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
		if from := m.Property(message.PropReadFrom); from != "" { // The group has read the message as a dead letter.
			p = message.AppendProperty(p, message.PropReadFrom, from)
		}
	}
	return p
}

// originIDOf returns the id of the message that became the dead letter.
func originIDOf(m *Stored) string {
	return cmp.Or(m.Property(message.PropUniqueKey), m.OriginID(), m.OffsetID())
}
