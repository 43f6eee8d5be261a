// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Timeouts and delays of pull requests, as in RocketMQ's DefaultMQPushConsumerImpl.
const (
	// pullExtraTimeout is added to PullHold to get the timeout of a pull request. The broker may wait for new messages
	// for the whole of PullHold, so the client has to wait longer than that.
	pullExtraTimeout = 15 * time.Second
	// pullErrorDelay is the pause after a failed pull.
	pullErrorDelay = time.Second
	// pullFlowControlDelay is the pause after a broker has responded with FLOW_CONTROL.
	pullFlowControlDelay = 20 * time.Millisecond
	// pullFullDelay is how often a consumer checks whether it may pull again, after it has stopped pulling because too
	// many messages wait for handlers.
	pullFullDelay = 50 * time.Millisecond
	// firstPullDelay is the pause before the first pull from a newly assigned queue. It gives the queue's previous
	// owner time to store its consumer offset. The new owner continues from that offset.
	firstPullDelay = 500 * time.Millisecond
)

// maxPullBytes limits the size of a pull response. RocketMQ calls this limit pullBatchSizeInBytes.
const maxPullBytes = 256 << 10

// pullStatus is the result of a pull request. It corresponds to RocketMQ's enum PullStatus.
type pullStatus uint8

const (
	pullFound        pullStatus = iota // the response contains messages
	pullNoNewMessage                   // no new message arrived within PullHold
	pullNoMatch                        // the filter excluded all messages
	// pullOffsetIllegal means that the offset is outside the queue, or that the consumer group's offset was reset.
	// The next pull must start at pullResult.next.
	pullOffsetIllegal
)

var pullStatusOf = map[int32]pullStatus{
	protocol.Success:              pullFound,
	protocol.PullNotFound:         pullNoNewMessage,
	protocol.PullRetryImmediately: pullNoMatch,
	protocol.PullOffsetMoved:      pullOffsetIllegal,
}

// pullRequest holds the parameters of a pull.
type pullRequest struct {
	queue  Queue
	group  string
	offset int64
	// commit is the consumer offset that the broker stores for the consumer group when it gets the pull. It is -1 if
	// there is nothing to store.
	commit int64
	// inline is true if the request carries the subscription. The broker then does not need to learn the subscription
	// from a heartbeat.
	inline       bool
	subscription *protocol.SubscriptionData
	// largeBatchSize is the number of messages to ask for while the queue has a backlog, so that the consumer catches
	// up in fewer round trips. After each pull, sizeNextPull computes it from the size of the backlog.
	//
	// The pull uses this number only if it is above the default of 32. If the application has set PullBatch(n), the
	// pull always asks for n.
	largeBatchSize int
	// brokerID selects the master or the slave to pull from. Each pull response suggests the broker for the next
	// pull.
	brokerID int64
}

// pullResult is the response to a pull.
type pullResult struct {
	status    pullStatus
	messages  []*Received // the messages that match the filter
	next      int64       // the offset at which the next pull starts
	max       int64       // the offset after the newest message
	suggested int64       // id of the broker to pull from next
}

// pull sends one pull request and blocks until the broker responds. If there are no new messages, the broker waits for
// some, at most for the time set by the option PullHold.
func (s *session) pull(ctx context.Context, cfg *pullConfig, r *pullRequest) (*pullResult, *Error) {
	op := "pull from queue " + r.queue.String()
	addr, slave, failed := s.readAddr(op, r.queue, r.brokerID)
	if failed != nil {
		return nil, failed
	}
	// If this pull fails, the next pull should go to the master and not to a slave that may be down. So reset
	// r.brokerID now. After a successful pull, the caller sets it to the broker that the response suggests.
	r.brokerID = protocol.MasterID
	deadline := time.Now().Add(cfg.hold + pullExtraTimeout)
	req := &remoting.Command{Code: protocol.PullMessage, Header: cfg.header(r, slave)}
	t := trip{addr: addr}
	// If the queue has a backlog, the response will be big, and pullBlocks saves a copy of it. Without a backlog, leave
	// the request to finishTrip, which lets several requests share one system call.
	var blocks []recordBlock
	if r.largeBatchSize > cfg.batchSize {
		t, blocks = s.pullBlocks(ctx, deadline, addr, req)
	}
	// If pullBlocks has already sent the request, finishTrip only checks the outcome, and retries if necessary.
	resp, err := s.finishTrip(ctx, deadline, t, req)
	if err != nil {
		return nil, s.failure(op, addr, err)
	}
	status, ok := pullStatusOf[resp.Code]
	if !ok {
		return nil, responseError(op, addr, resp)
	}
	var h protocol.PullResponse
	if err := h.Decode(resp.Fields); err != nil {
		return nil, wrap(op, addr, err)
	}
	a := &pullResult{
		status:    status,
		next:      h.NextBeginOffset,
		max:       h.MaxOffset,
		suggested: h.SuggestBrokerID,
	}
	r.sizeNextPull(a)
	if status != pullFound {
		return a, nil
	}
	if len(resp.Body) > 0 { // finishTrip has sent the request itself.
		blocks = copyBlocks(resp.Body)
	}
	messages, err := readBlocks(blocks, r.queue.Broker, cfg.maxBody)
	if err != nil {
		s.cfg.logger.Error("pulled messages are damaged and skipped", "topic", r.queue.Topic,
			"broker", r.queue.Broker, "queue", r.queue.ID, "offset", r.offset, "next", a.next, "err", err)
	}
	// If the offset lies within a batch that is stored as one record, the broker returns the whole batch. Skip the
	// messages before the offset.
	a.messages = slices.DeleteFunc(messages, func(m *Received) bool {
		return m.Offset < r.offset || !wants(r.subscription, m)
	})
	return a, nil
}

// pullFailed requests a route refresh for the topic if an outdated route may have caused err. Another broker may be
// the master now.
func (s *session) pullFailed(topic string, err *Error) {
	if err.isNetwork() || err.Code == CodeNoBroker || err.Code == CodeNotAvailable {
		s.refreshSoon(topic)
	}
}

func (cfg *pullConfig) header(r *pullRequest, slave bool) *protocol.PullRequest {
	h := &protocol.PullRequest{
		Group:          []byte(r.group),
		Topic:          []byte(r.queue.Topic),
		QueueID:        int32(r.queue.ID),
		QueueOffset:    r.offset,
		MaxMessages:    int32(cfg.batchSize),
		SysFlag:        protocol.PullSuspend,
		SuspendTimeout: cfg.hold.Milliseconds(),
		SubVersion:     r.subscription.SubVersion,
		ExpressionType: []byte(r.subscription.ExpressionType),
		MaxBytes:       maxPullBytes,
		RequestSource:  -1,
		BrokerName:     []byte(r.queue.Broker),
	}
	if r.largeBatchSize > cfg.batchSize && !cfg.fixedBatch {
		h.LargeMessages = int32(r.largeBatchSize)
	}
	if r.inline {
		h.SysFlag |= protocol.PullSubscription
		h.Subscription = []byte(r.subscription.SubString)
	}
	h.CommitOffset = max(r.commit, 0)
	if r.commit >= 0 && !slave { // slaves do not store consumer offsets
		h.SysFlag |= protocol.PullCommit
	}
	return h
}

// readAddr returns the address of the broker from which to pull q. It uses the first of these that the route lists: the
// broker with the given id, the master, or a slave.
func (s *session) readAddr(op string, q Queue, id int64) (addr string, slave bool, failed *Error) {
	b, ok := s.broker(q)
	if !ok || b.Addr(id) == "" {
		return "", false, &Error{Code: CodeNoBroker, Op: op}
	}
	addr = b.Addr(id)
	return addr, addr != b.Master(), nil
}

// broker returns the broker group (a master and its slaves) that stores q.
func (s *session) broker(q Queue) (route.Broker, bool) {
	if r, ok := s.routes.Cached(q.Topic); ok {
		if b, ok := r.Broker(q.Broker); ok {
			return b, true
		}
	}
	return s.routes.Broker(q.Broker)
}
