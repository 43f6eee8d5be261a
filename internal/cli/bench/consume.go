// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// The broker did not hold a pull that returns empty within quickResponse. The
	// next pull is sent after idlePause to avoid a busy loop.
	quickResponse = 50 * time.Millisecond
	idlePause     = 100 * time.Millisecond
	errorPause    = 20 * time.Millisecond // after an error response
)

// RunConsume pulls messages from the target and returns the measured results. It
// writes progress lines to out. It ends after the configured duration, when ctx is
// cancelled or, with UntilEnd, when all messages were read. It returns an error only
// if it could not start. It does not commit offsets.
func RunConsume(ctx context.Context, cfg ConsumeConfig, out io.Writer) (Result, error) {
	if cfg.UntilEnd {
		cfg.WarmUp = 0 // the warm-up could read all messages
	}
	if err := cfg.Validate(); err != nil {
		return Result{}, err
	}
	f := newFinder(&cfg.Target)
	defer f.close()
	brokers, err := f.find(ctx, false)
	if err != nil {
		return Result{}, err
	}
	consumers, err := newConsumers(ctx, &cfg, f, brokers)
	if err != nil {
		return Result{}, err
	}
	cfg.Connections = len(consumers)
	recorders := newRecorders(cfg.Connections)
	run, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var working sync.WaitGroup
	for i, c := range consumers {
		c.rec = recorders[i%len(recorders)]
		working.Go(func() {
			if err := c.run(run); err != nil {
				stop(err)
			}
		})
	}
	go func() { // with UntilEnd: all consumers have finished
		working.Wait()
		stop(errTimeOver)
	}()
	m := newMeter(&cfg.Target, recorders, out)
	m.run(run, func() { stop(errTimeOver) })
	working.Wait()
	m.finish()
	r := newResult("consume", &cfg.Target, brokers, m)
	if cause := context.Cause(run); !errors.Is(cause, errTimeOver) && ctx.Err() == nil {
		return r, cause
	}
	return r, nil
}

// consumer is a connection and its queues. It has one pull per queue in flight.
type consumer struct {
	cfg    *ConsumeConfig
	addr   string
	queues []*queue
	rec    *recorder
	ready  chan int // indexes of queues to pull from; has capacity for all of them
}

// queue is a queue that is being read. It belongs to one goroutine at a time: first
// to the one that received its index from ready, then to the reader of the response.
type queue struct {
	id     int
	offset int64 // next offset to read
	end    int64 // with UntilEnd: offset to stop at
	asked  time.Time
	done   bool
}

// newConsumers distributes the queues over connections. There are at most as many
// connections as queues.
func newConsumers(ctx context.Context, cfg *ConsumeConfig, f *finder, brokers []brokerQueues) ([]*consumer, error) {
	var out []*consumer
	for b, broker := range brokers {
		n := cfg.Connections / len(brokers)
		if b < cfg.Connections%len(brokers) {
			n++
		}
		n = min(max(n, 1), broker.queues)
		mine := make([]*consumer, n)
		for i := range mine {
			mine[i] = &consumer{cfg: cfg, addr: broker.addr}
		}
		for id := range broker.queues {
			q := &queue{id: id}
			var err error
			if q.offset, err = f.offset(ctx, broker.addr, id, cfg.Follow); err != nil {
				return nil, err
			}
			if cfg.UntilEnd {
				if q.end, err = f.offset(ctx, broker.addr, id, true); err != nil {
					return nil, err
				}
				if q.done = q.offset >= q.end; q.done {
					continue
				}
			}
			c := mine[id%n]
			c.queues = append(c.queues, q)
		}
		out = append(out, mine...)
	}
	return out, nil
}

// run pulls until ctx is cancelled or all queues are finished, and reconnects if
// necessary. It returns an error only if the first connection fails.
func (c *consumer) run(ctx context.Context) error {
	for first := true; ctx.Err() == nil && !c.finished(); first = false {
		s, err := c.cfg.dial(ctx, c.addr)
		if err != nil {
			if first && ctx.Err() == nil {
				return fmt.Errorf("broker: %w", &remoting.ConnectError{Addr: c.addr, Err: err})
			}
			sleep.For(ctx, time.Until(time.Now().Add(redialEvery)))
			continue
		}
		c.session(ctx, s)
	}
	return nil
}

func (c *consumer) finished() bool {
	return !slices.ContainsFunc(c.queues, func(q *queue) bool { return !q.done })
}

// session pulls through one connection until ctx is cancelled, the connection
// breaks or all queues are finished.
func (c *consumer) session(ctx context.Context, s *stream) {
	c.ready = make(chan int, len(c.queues))
	left := 0
	for i, q := range c.queues {
		if !q.done {
			c.ready <- i
			left++
		}
	}
	session, cancel := context.WithCancel(ctx)
	var reading sync.WaitGroup
	reading.Go(func() {
		defer cancel()
		c.read(s, left)
	})
	c.write(session, s)
	_ = s.nc.Close()
	cancel()
	reading.Wait()
	if ctx.Err() == nil && !c.finished() {
		c.rec.record(func(t *tally) { t.breaks++ })
	}
}

// write sends pulls for the queues in ready.
func (c *consumer) write(ctx context.Context, s *stream) {
	var buf []byte
	for {
		var i int
		select {
		case i = <-c.ready:
		default:
			if s.w.Flush() != nil {
				return
			}
			select {
			case i = <-c.ready:
			case <-ctx.Done():
				return
			}
		}
		q := c.queues[i]
		q.asked = time.Now()
		var err error
		if buf, err = remoting.AppendFrame(buf[:0], c.pull(i, q)); err != nil {
			return
		}
		if s.send(buf) != nil {
			return
		}
	}
}

// pull returns the next pull request for queue i. The opaque number is i.
func (c *consumer) pull(i int, q *queue) *remoting.Command {
	cmd := &remoting.Command{
		Code: protocol.PullMessage, Opaque: int32(i), Language: remoting.LanguageGo, Version: protocol.CurrentVersion,
		Header: &protocol.PullRequest{
			Group: []byte(c.cfg.Group), Topic: []byte(c.cfg.Topic), QueueID: int32(q.id), QueueOffset: q.offset,
			MaxMessages: int32(c.cfg.Max), SysFlag: protocol.PullSuspend | protocol.PullSubscription,
			SuspendTimeout: c.cfg.Hold.Milliseconds(), Subscription: []byte("*"), ExpressionType: []byte("TAG"), RequestSource: -1,
		},
	}
	if c.cfg.Binary {
		cmd.Serializer = remoting.Binary
	}
	return cmd
}

// read processes responses until left queues are finished or the connection ends.
func (c *consumer) read(s *stream, left int) {
	for left > 0 {
		response, err := s.next()
		if err != nil {
			return
		}
		i := int(response.Opaque)
		if !response.IsResponse() || i < 0 || i >= len(c.queues) || c.queues[i].done {
			continue
		}
		q := c.queues[i]
		pause := c.answered(q, response)
		switch {
		case c.cfg.UntilEnd && q.offset >= q.end:
			q.done = true
			left--
		case pause > 0:
			ready := c.ready
			time.AfterFunc(pause, func() { ready <- i })
		default:
			c.ready <- i
		}
	}
}

// answered counts the messages of a response and advances the queue. It returns the
// time to wait before the next pull.
func (c *consumer) answered(q *queue, a *remoting.Command) time.Duration {
	next, err := strconv.ParseInt(a.Fields.Text("nextBeginOffset"), 10, 64)
	switch a.Code {
	case protocol.Success, protocol.PullNotFound, protocol.PullRetryImmediately, protocol.PullOffsetMoved:
		if err == nil {
			q.offset = next
		}
	}
	now := time.Now()
	c.rec.mu.Lock()
	defer c.rec.mu.Unlock()
	t := c.rec.now
	t.requests++
	switch a.Code {
	case protocol.Success:
		if err == nil {
			err = c.count(t, a.Body, now)
		}
		if err != nil {
			t.fail(a.Code, 1, shorten("decode messages: "+err.Error()))
			return errorPause
		}
		return 0
	case protocol.PullRetryImmediately, protocol.PullOffsetMoved:
		return 0
	case protocol.PullNotFound:
		t.empty++
		if now.Sub(q.asked) < quickResponse {
			return idlePause
		}
		return 0
	}
	t.fail(a.Code, 1, shorten(a.Remark))
	return errorPause
}

// count adds the records of a response. It records the latency only for new
// messages.
func (c *consumer) count(t *tally, body []byte, now time.Time) error {
	var r message.Record
	for len(body) > 0 {
		n, err := message.DecodeRecord(body, &r, false)
		if err != nil {
			return err
		}
		t.messages++
		t.bytes += int64(n)
		if c.cfg.Follow {
			t.record(now.Sub(time.UnixMilli(r.BornTimestamp)))
		}
		body = body[n:]
	}
	return nil
}
