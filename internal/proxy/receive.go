// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// ReceiveMessage. The response is a stream: one status, the messages, and the time of the delivery.
//
// A receive reads all queues of a broker, whichever queue it names, as in RocketMQ: the Node client always names queue 0.

import (
	"context"
	"errors"
	"slices"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/proxy/outlet"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// receiving is a receive in progress.
type receiving struct {
	from        caller
	pop         protocol.PopHeader
	broker      string
	onlyFrom    string   // limits takeAnywhere to one broker group, unless it is ""
	tags        []string // nil: all
	lite        bool     // from the lite topics to which the client has subscribed
	maxAttempts int32
	until       time.Time // end of the wait for messages
	renewing    *session  // nil: the client sets invisible times itself

	alone    bool // the answers of brokers depend on the client, so it cannot share a watch
	prefetch bool // the group has the attribute member.prefetch

	lookout *lookout  // nil unless the client is a simple consumer with further topics
	since   time.Time // see session.firstReceives; zero in other groups
}

var errNoMessage = &refusal{pb.Code_MESSAGE_NOT_FOUND, "no new message"}

func (s *service) ReceiveMessage(req *pb.ReceiveMessageRequest, stream grpc.ServerStreamingServer[pb.ReceiveMessageResponse]) error {
	ctx := stream.Context()
	began := time.Now()
	var taken []popped
	memory := connectionOf(ctx).Fetch()
	r, err := s.checkReceive(ctx, req)
	if err == nil {
		taken, err = s.take(ctx, r, memory)
	}
	if err != nil && req.AutoRenew && !errors.Is(err, errNoMessage) { // the Go client repeats a failed receive after 20 ms
		sleep.For(ctx, s.cfg.Timings.ErrorPause-time.Since(began))
	}
	out := outlet.Begin(stream, connectionOf(ctx).Conn, &memory.Reservation)
	defer endResponse(ctx, out, len(taken))

	status := statusOf(err)
	s.responses.WithLabelValues("ReceiveMessage", status.Code.String()).Inc()
	written, err := r.write(ctx, out, status, req.MessageQueue.GetTopic(), taken)
	recordActivity(ctx, activity.Read, req.MessageQueue.GetTopic(), written)
	if err == nil {
		return nil
	}
	// Clients drop all messages of an incomplete response. The attempt counts for those that were written: a message that the client
	// refuses, for example for its size, would otherwise return for ever.
	undelivered := make([]delivery, len(taken))
	for i := range taken {
		undelivered[i] = r.delivery(&taken[i])
		if r.renewing != nil {
			undelivered[i], _ = r.renewing.handles.take(taken[i].handle.String(), undelivered[i])
		}
	}
	if len(undelivered) > 0 {
		ctx = context.WithoutCancel(ctx)
		s.release(ctx, r.from, undelivered[:written], false)
		s.release(ctx, r.from, undelivered[written:], true)
	}
	return err
}

// write writes the response, begins the renewals, and returns the number of written messages. r may be nil if there are no messages.
func (r *receiving) write(ctx context.Context, out *outlet.Response, status *pb.Status, topic *pb.Resource, taken []popped) (int, error) {
	if err := out.Send(&pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_Status{Status: status}}, nil); err != nil {
		return 0, err
	}
	topic = repeated(topic)
	client := languageOf(ctx)
	for i := range taken {
		m, expanded, err := incomingWithin(ctx, topic, &taken[i].record, client)
		if err != nil {
			return i, err
		}
		m.setHandle(taken[i].handle.String())
		if r.renewing != nil {
			r.renewing.handles.add(m.handle, r.delivery(&taken[i]))
		}
		if err := out.Send(&pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_Message{Message: &m.Message}}, expanded); err != nil {
			return i, err
		}
	}
	return len(taken), out.SendLast(&pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_DeliveryTimestamp{DeliveryTimestamp: timestamppb.Now()}})
}

func (r *receiving) delivery(p *popped) delivery {
	return delivery{group: r.pop.ConsumerGroup, topic: r.pop.Topic, handle: p.handle}
}

func (s *service) checkReceive(ctx context.Context, req *pb.ReceiveMessageRequest) (*receiving, error) {
	from, err := checkGroupCall(ctx, req.MessageQueue.GetTopic(), req.Group)
	if err != nil {
		return nil, err
	}
	topic, invisible := req.MessageQueue.Topic.Name, req.InvisibleDuration.AsDuration()
	if req.AutoRenew {
		invisible = s.cfg.Timings.Renewal
	} else if err := checkInvisible(invisible, s.cfg.Timings.MinInvisible); err != nil {
		return nil, err
	}
	subscription, err := subscriptionOf(topic, req.FilterExpression)
	if err != nil {
		return nil, err
	}
	r := &receiving{from: from, broker: req.MessageQueue.Broker.GetName(), tags: subscription.TagsSet}
	if err := checkBatchSize(req.BatchSize); err != nil {
		return nil, err
	}
	switch {
	case len(req.GetAttemptId()) > maxAttemptID:
		return nil, refuse(pb.Code_BAD_REQUEST, "the attempt id must have at most %d bytes", maxAttemptID)
	case r.broker == "" && s.sessions.find(from.id) == nil:
		return nil, refuse(pb.Code_BAD_REQUEST, "the client is unknown and the queue has no broker: use a queue of the route, or send settings first")
	}
	if r.until, err = s.pollEnd(ctx, req.LongPollingTimeout); err != nil {
		return nil, err
	}
	if err := s.checkBinding(ctx, req, topic); err != nil {
		return nil, err
	}
	group, err := s.cluster.groups.Get(ctx, groupKey{req.Group.Name, topic}, recent)
	if err != nil {
		return nil, err
	}
	if s.sessions.noteSubscription(from.id, req.Group.Name, subscription) {
		s.presence.changed()
	}
	r.maxAttempts, r.lite = maxAttempts(group), s.sessions.isLite(from.id, group.LiteParent() == topic)
	r.pop = protocol.PopHeader{
		ConsumerGroup: req.Group.Name, Topic: topic, QueueID: protocol.AnyQueue, MaxMessages: min(req.BatchSize, protocol.MaxPopMessages),
		InvisibleTime: invisible.Milliseconds(), InitMode: protocol.PopFromMax, ExpType: subscription.ExpressionType, Exp: subscription.SubString,
		Order: group.ConsumeMessageOrderly, AttemptID: req.GetAttemptId(), ClientAddr: from.addr.String(),
		OneKey: req.AutoRenew, // a push consumer retries locally, while the rest of the response waits
	}
	if err := s.identify(r, group); err != nil {
		return nil, err
	}
	if req.AutoRenew {
		if r.renewing, err = s.sessions.touch(from); err != nil {
			return nil, err
		}
		s.sessions.noteRenewing(from.id, groupKey{req.Group.Name, topic})
		if n := r.renewing.handles.len(); n >= maxRenewedHandles {
			return nil, refuse(pb.Code_TOO_MANY_REQUESTS, "the client has %d messages in flight: acknowledge some first", n)
		}
	}
	if !req.AutoRenew && !r.lite {
		r.lookout = s.sessions.lookoutOf(from.id, req.Group.Name)
	}
	return r, nil
}

func checkBatchSize(size int32) error {
	if size <= 0 {
		return refuse(pb.Code_BAD_REQUEST, "the batch size is %d: want 1 or more", size)
	}
	return nil
}

// answerTime is the part of a client's deadline that is kept for the response.
const answerTime = 500 * time.Millisecond

// pollEnd returns until when a call waits for messages. If the client has not asked for a time, its deadline decides.
func (s *service) pollEnd(ctx context.Context, asked *durationpb.Duration) (time.Time, error) {
	wait := asked.AsDuration()
	if wait < 0 {
		return time.Time{}, refuse(pb.Code_ILLEGAL_POLLING_TIME, "the long polling timeout is negative")
	}
	now := time.Now()
	if asked == nil {
		wait = s.impliedWait(ctx, now)
	}
	wait = min(max(wait, s.cfg.Timings.MinPoll), s.cfg.Timings.MaxPoll)
	if deadline, ok := ctx.Deadline(); ok {
		left := deadline.Sub(now)
		wait = min(wait, max(left-answerTime, left/2))
	}
	return now.Add(wait), nil
}

// impliedWait returns the wait of a client before 5.0.5, which only adds its wait to its request timeout to get the deadline. As in
// RocketMQ, half of that timeout is left for the response.
func (s *service) impliedWait(ctx context.Context, now time.Time) time.Duration {
	deadline, ok := ctx.Deadline()
	if c, _ := s.sessions.consumer(headerOf(ctx, headerClientID)); ok && c != nil {
		return deadline.Sub(now) - c.requestTimeout/2
	}
	return s.cfg.Timings.MaxPoll
}

// take waits for messages that the client is to get. memory is empty, and holds the messages afterwards.
func (s *service) take(ctx context.Context, r *receiving, memory *metered.Fetch) ([]popped, error) {
	route, err := s.cluster.routes.Get(ctx, r.pop.Topic, recent)
	if err != nil {
		return nil, err
	}
	// A push consumer has a receive in progress for each broker group. A simple consumer has only one.
	if r.broker == "" || r.lookout != nil || r.renewing == nil && len(route.groups) > 1 {
		return s.takeAnywhere(ctx, r, memory)
	}
	// If this machine loses power, a pop that waits at another server takes messages that nobody gets until their
	// invisible time ends. A notification takes none.
	if s.cluster.readsRemotely(route, r.broker) {
		r.onlyFrom = r.broker
		return s.takeAnywhere(ctx, r, memory)
	}
	return s.wait(ctx, r, memory)
}

// readsRemotely reports whether a broker group has readable queues, and a master in another process.
func (c *cluster) readsRemotely(route *topicRoute, broker string) bool {
	g := route.group(broker)
	return g != nil && g.read > 0 && g.master != nil && (c.local == nil || c.local(broker) == nil)
}

// wait polls the broker of a receive.
func (s *service) wait(call context.Context, r *receiving, memory *metered.Fetch) ([]popped, error) {
	ctx, cancel := context.WithCancel(call)
	defer cancel()
	defer context.AfterFunc(s.tasks.leaving, cancel)()
	var b batch
	for idle := false; ; {
		if !idle {
			if err := memory.Reserve(ctx, b.need, r.until); err != nil {
				return nil, noMemory(err)
			}
		}
		b = batch{}
		err := s.cluster.withRoute(ctx, r.pop.Topic, func(route *topicRoute) (err error) {
			if r.pop.PollTime = 0; idle {
				r.pop.PollTime = max(time.Until(r.until).Milliseconds(), 0)
			}
			b, err = s.popAt(ctx, r, memory, route, r.broker)
			return err
		})
		empty := len(b.taken) == 0 && b.need == 0
		if taken := s.deliverable(call, r, b.taken); len(taken) > 0 {
			return taken, nil
		}
		switch memory.Release(); {
		case ctx.Err() != nil || s.tasks.leaving.Err() != nil:
			return nil, errNoMessage
		case err != nil:
			return nil, err
		case empty && idle, b.need == 0 && !time.Now().Before(r.until):
			return nil, errNoMessage
		}
		idle = empty
	}
}

// popAt makes one request to the master of a broker group, for as many messages as fit into memory.
func (s *service) popAt(ctx context.Context, r *receiving, memory *metered.Fetch, route *topicRoute, broker string) (b batch, err error) {
	req := r.pop
	req.MaxBytes = int32(memory.Limit())
	req.MemberFields = s.memberFields(r.from.id, r.since)
	defer func() { memory.Received(b.bytes) }()
	if r.lite {
		master, err := s.cluster.remoteMaster(ctx, route, req.Topic, broker)
		if err != nil {
			return b, err
		}
		return master.popLite(r.from.id, &req)
	}
	master, err := s.cluster.master(ctx, route, req.Topic, broker)
	if err != nil {
		return b, err
	}
	return poppedOf(master.Pop(ctx, r.from.addr, &req))
}

// deliverable removes the messages that the client must not get: those whose tag only has the hash of a wanted one, and those that
// were delivered too often. If that fails at the broker, they return after their invisible time and are removed again.
func (s *service) deliverable(ctx context.Context, r *receiving, taken []popped) []popped {
	return slices.DeleteFunc(taken, func(p popped) bool {
		switch {
		case !hasTag(&p.record, r.tags):
			_ = s.ack(ctx, r.from, r.delivery(&p))
		case p.record.ReconsumeTimes >= r.maxAttempts:
			id, _ := message.FindProperty(p.record.Properties, message.PropUniqueKey)
			_ = s.deadLetter(ctx, r.from, r.delivery(&p), string(id))
		default:
			return false
		}
		return true
	})
}

// hasTag reports whether a message has one of the tags. No tags match all messages.
func hasTag(r *message.Record, tags []string) bool {
	if len(tags) == 0 {
		return true
	}
	tag, _ := message.FindProperty(r.Properties, message.PropTags)
	return slices.Contains(tags, string(tag))
}
