// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
)

// receivers lets programs without a RocketMQ client consume over HTTP. For each group and topic that is asked for there is one
// consumer, which is an ordinary member of the group. Its handlers hand the messages to requests, and return when the program
// acknowledges them: so retries, dead letters and the sharing of queues with other members work as for every consumer.
type receivers struct {
	servers client.Option

	mu     sync.Mutex // guards the following fields
	closed bool
	open   map[subscription]*receiver
}

type subscription struct{ group, topic, tag string }

// receiver is a consumer with the messages that wait for a request or an acknowledgement.
type receiver struct {
	consumer *client.Consumer
	start    func() error // starts the consumer once, and returns the result
	messages chan *delivery
	requests int       // in progress; guarded by receivers.mu, as the next field
	used     time.Time // end of the last request

	mu      sync.Mutex           // guards pending
	pending map[string]*delivery // by receipt
}

// delivery is a message in a handler.
type delivery struct {
	message *client.Received
	receipt string
	result  chan error // of the handler
}

const (
	maxUnacknowledged = 256             // messages of a receiver that wait for their acknowledgement
	ackTime           = time.Minute     // after which a message that was not acknowledged is delivered again
	receiverTime      = 2 * time.Minute // without a request, after which a consumer leaves its group
	maxReceivers      = 100
	longestPoll       = 30 * time.Second
	maxReceivedBytes  = 8 << 20 // of the bodies in a response; the last message can exceed it
)

func newReceivers(servers client.Option) *receivers {
	return &receivers{servers: servers, open: map[subscription]*receiver{}}
}

var errNotAcknowledged = errors.New("the message was not acknowledged in time")

// handle passes a message to a request and waits for the acknowledgement.
func (r *receiver) handle(ctx context.Context, m *client.Received) error {
	d := &delivery{message: m, receipt: rand.Text(), result: make(chan error, 1)}
	select {
	case r.messages <- d:
	case <-ctx.Done():
		return client.ErrUnfinished // nobody has seen it
	}
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.pending, d.receipt)
	}()
	timeout := time.NewTimer(ackTime)
	defer timeout.Stop()
	select {
	case err := <-d.result:
		return err
	case <-timeout.C:
		return errNotAcknowledged
	case <-ctx.Done():
		return errNotAcknowledged
	}
}

// use returns the receiver of a subscription, which it starts if necessary. The caller must call release.
func (rs *receivers) use(s subscription) (r *receiver, release func(), err error) {
	if r, err = rs.find(s); err != nil {
		return nil, nil, err
	}
	release = func() {
		rs.mu.Lock()
		defer rs.mu.Unlock()
		r.requests--
		r.used = time.Now()
	}
	if err := r.start(); err != nil {
		release()
		rs.mu.Lock()
		if rs.open[s] == r {
			delete(rs.open, s)
		}
		rs.mu.Unlock()
		return nil, nil, errors.Join(err, r.consumer.Close())
	}
	return r, release, nil
}

// find returns the receiver of a subscription, a new one if there is none, for one more request.
func (rs *receivers) find(s subscription) (*receiver, error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.closed {
		return nil, client.ErrClosed
	}
	if r := rs.open[s]; r != nil {
		r.requests++
		return r, nil
	}
	for other := range rs.open {
		if other.group == s.group {
			// Each of both consumers would get queues of the topic that only the other one reads.
			return nil, refused(http.StatusConflict, "group %s receives topic %s with tag %q over HTTP, until two minutes after the last request: use another group for each topic and tag",
				other.group, other.topic, other.tag)
		}
	}
	if len(rs.open) >= maxReceivers {
		return nil, invalid("%d groups consume over HTTP already: use a RocketMQ client", maxReceivers)
	}
	r := &receiver{messages: make(chan *delivery), pending: map[string]*delivery{}, requests: 1}
	var err error
	r.consumer, err = client.NewConsumer(s.group, rs.servers, client.Concurrency(maxUnacknowledged), client.StartAt(client.Beginning()),
		client.DrainTimeout(time.Second), client.HandlerTimeout(noTimeout), client.Subscribe(s.topic, client.Tags(s.tag), r.handle))
	if err != nil {
		return nil, invalid("%v", err)
	}
	r.start = sync.OnceValue(func() error { return r.consumer.Start(context.Background()) })
	rs.open[s] = r
	time.AfterFunc(receiverTime, func() { rs.expire(s, r) })
	return r, nil
}

// noTimeout is for handlers: a message waits there until somebody asks for it, however long that takes.
const noTimeout = 10 * 365 * 24 * time.Hour

// expire closes a receiver that has no requests anymore.
func (rs *receivers) expire(s subscription, r *receiver) {
	rs.mu.Lock()
	if rs.open[s] != r {
		rs.mu.Unlock()
		return
	}
	if rest := time.Until(r.used.Add(receiverTime)); r.requests > 0 || rest > 0 {
		time.AfterFunc(max(rest, time.Second), func() { rs.expire(s, r) })
		rs.mu.Unlock()
		return
	}
	delete(rs.open, s)
	rs.mu.Unlock()
	_ = r.consumer.Close() // messages that were not acknowledged are delivered again
}

func (rs *receivers) close() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.closed = true
	var wait sync.WaitGroup
	for _, r := range rs.open {
		wait.Go(func() { _ = r.consumer.Close() })
	}
	wait.Wait()
	clear(rs.open)
}

type receiveInput struct {
	groupName
	Topic string `json:"topic" need:"true"`
	Tag   string `json:"tag" doc:"only messages with one of these tags, separated by ||; all members of the group need the same"`
	Max   int    `json:"max" doc:"maximum number of messages, 1 to 256; default 32"`
	Wait  *int   `json:"waitSeconds" doc:"time to wait for the first message, 0 to 30; default 20"`
}

type received struct {
	Messages []receivedMessage `json:"messages" doc:"empty if there was no message in time"`
}

type receivedMessage struct {
	Receipt    string            `json:"receipt" doc:"acknowledges the message within a minute; otherwise it is delivered again"`
	ID         string            `json:"id"`
	Topic      string            `json:"topic"`
	Place      string            `json:"place"`
	Tag        string            `json:"tag,omitempty"`
	Keys       []string          `json:"keys,omitempty"`
	Properties map[string]string `json:"properties,omitempty"`
	Stored     time.Time         `json:"stored"`
	Attempt    int               `json:"attempt" doc:"1 for the first delivery"`
	Body       string            `json:"body,omitempty"`
	Base64     string            `json:"bodyBase64,omitempty" doc:"instead of body, if it is not text"`
}

// receiveMessages waits for the first message and then returns all that are there.
func receiveMessages(ctx context.Context, c *call, in *receiveInput) (*received, error) {
	wait, limit := 20*time.Second, 32
	if in.Wait != nil {
		wait = min(max(time.Duration(*in.Wait)*time.Second, 0), longestPoll)
	}
	if in.Max != 0 {
		limit = min(max(in.Max, 1), maxUnacknowledged)
	}
	if err := c.withinQuota((*quota.Pass).Read); err != nil {
		return nil, err
	}
	route, err := c.admin.TopicRoute(ctx, in.Topic)
	if err == nil && c.snap != nil && c.snap.Mirror != nil { // a member would wait until the promotion
		err = groupadmin.MayConsume(ctx, c.admin, route, in.Topic, in.Group)
	}
	if err != nil {
		return nil, err
	}
	r, release, err := c.receivers.use(subscription{in.Group, in.Topic, in.Tag})
	if err != nil {
		return nil, err
	}
	defer release()
	out := &received{Messages: []receivedMessage{}}
	timeout := time.NewTimer(wait + time.Millisecond)
	defer timeout.Stop()
	for size := 0; len(out.Messages) < limit && size < maxReceivedBytes; {
		d := r.next(ctx, timeout.C)
		if d == nil {
			break
		}
		r.mu.Lock()
		r.pending[d.receipt] = d
		r.mu.Unlock()
		out.Messages = append(out.Messages, messageOf(d))
		size += len(d.message.Body)
		c.countDelivered(len(d.message.Body))
		timeout.Reset(5 * time.Millisecond) // others that are ready
	}
	return out, nil
}

// next returns the next message, or nil after the timeout. A message that is ready is returned even if the timeout has passed.
func (r *receiver) next(ctx context.Context, timeout <-chan time.Time) *delivery {
	select {
	case d := <-r.messages:
		return d
	case <-ctx.Done():
		return nil
	case <-timeout:
	}
	select {
	case d := <-r.messages:
		return d
	default:
		return nil
	}
}

func messageOf(d *delivery) receivedMessage {
	m := d.message
	r := receivedMessage{
		Receipt: d.receipt, ID: m.ID, Topic: m.Topic, Place: placeText(m.Queue.Broker, m.Queue.ID, m.Offset), Tag: m.Tag, Keys: m.Keys(), Properties: m.Properties(),
		Stored: m.StoredAt, Attempt: m.Attempt,
	}
	if isText(m.Body) {
		r.Body = string(m.Body)
	} else {
		r.Base64 = base64.StdEncoding.EncodeToString(m.Body)
	}
	return r
}

type ackInput struct {
	groupName
	Receipts []string `json:"receipts" secret:"true" doc:"of messages that were processed"`
	Failed   []string `json:"failed" secret:"true" doc:"receipts of messages to deliver again later"`
	Reason   string   `json:"reason" doc:"why they failed; it is stored with the message"`
}

type acked struct {
	Acknowledged int      `json:"acknowledged"`
	Unknown      []string `json:"unknown" doc:"receipts that are not valid anymore; these messages are delivered again"`
}

func acknowledge(_ context.Context, c *call, in *ackInput) (*acked, error) {
	out := &acked{Unknown: []string{}}
	c.note("processed", len(in.Receipts))
	c.note("failed", len(in.Failed))
	failed := errors.New("failed")
	if in.Reason != "" {
		failed = errors.New(in.Reason)
	}
	for _, list := range []struct {
		receipts []string
		result   error
	}{{in.Receipts, nil}, {in.Failed, failed}} {
		for _, receipt := range list.receipts {
			if c.receivers.answer(in.Group, receipt, list.result) {
				out.Acknowledged++
			} else {
				out.Unknown = append(out.Unknown, receipt)
			}
		}
	}
	return out, nil
}

// answer ends the handler of a message.
func (rs *receivers) answer(group, receipt string, result error) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for s, r := range rs.open {
		if s.group != group {
			continue
		}
		r.mu.Lock()
		d := r.pending[receipt]
		delete(r.pending, receipt)
		r.mu.Unlock()
		if d != nil {
			d.result <- result
			return true
		}
	}
	return false
}
