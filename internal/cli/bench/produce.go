// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	drainTimeout  = 10 * time.Second       // time to wait for responses at the end
	redialEvery   = 200 * time.Millisecond // after a lost connection
	maxRefusalLen = 300                    // length of the stored remark of a failure
	sendMargin    = 10 * time.Millisecond  // requests due this shortly before the end do not count as unsent
)

// RunProduce sends messages to the target and returns the measured results. It
// writes progress lines to out. It ends after the configured duration or when ctx is
// cancelled. It returns an error only if it could not start.
func RunProduce(ctx context.Context, cfg ProduceConfig, out io.Writer) (Result, error) {
	if err := cfg.Validate(); err != nil {
		return Result{}, err
	}
	f := newFinder(&cfg.Target)
	defer f.close()
	brokers, err := f.find(ctx, true)
	if err != nil {
		return Result{}, err
	}
	recorders := newRecorders(cfg.Connections)
	producers := make([]*producer, cfg.Connections)
	begin := time.Now()
	for i := range producers {
		if producers[i], err = newProducer(&cfg, i, brokers, recorders[i%len(recorders)], begin); err != nil {
			return Result{}, err
		}
	}
	return load(ctx, &cfg, producers, brokers, recorders, out)
}

func load(ctx context.Context, cfg *ProduceConfig, producers []*producer, brokers []brokerQueues, recorders []*recorder, out io.Writer) (Result, error) {
	run, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var working sync.WaitGroup
	for _, p := range producers {
		working.Go(func() {
			if err := p.run(run); err != nil {
				stop(err)
			}
		})
	}
	m := newMeter(&cfg.Target, recorders, out)
	m.run(run, func() { stop(errTimeOver) })
	end := time.Now()
	working.Wait()
	m.finish()
	r := newResult("produce", &cfg.Target, brokers, m)
	r.Depth, r.Batch, r.BodyBytes, r.RateWanted = cfg.Depth, cfg.Batch, cfg.Size, cfg.Rate
	r.Transactions, r.DelaySeconds, r.SpreadSeconds = cfg.Transactions, cfg.Delay.Seconds(), cfg.DelaySpread.Seconds()
	for _, p := range producers {
		r.Unsent += p.unsent(end.Add(-sendMargin)) * int64(cfg.Batch)
	}
	if cause := context.Cause(run); !errors.Is(cause, errTimeOver) && ctx.Err() == nil {
		return r, cause
	}
	return r, nil
}

// errTimeOver is the cancel cause at the regular end of a run.
var errTimeOver = errors.New("end of the run")

// producer sends over one connection, and reconnects if it is lost.
type producer struct {
	cfg    *ProduceConfig
	id     int
	broker brokerQueues
	rec    *recorder
	frame  *sendFrame
	end    *endFrame // nil without transactions
	pace   *pace     // nil: closed loop
	sent   int64     // number of requests in all sessions
}

func newProducer(cfg *ProduceConfig, id int, brokers []brokerQueues, rec *recorder, begin time.Time) (*producer, error) {
	p := &producer{cfg: cfg, id: id, broker: brokers[id%len(brokers)], rec: rec}
	var err error
	if p.frame, err = newSendFrame(cfg, id); err != nil {
		return nil, err
	}
	if cfg.Transactions {
		if p.end, err = newEndFrame(cfg, id); err != nil {
			return nil, err
		}
	}
	if cfg.Rate > 0 {
		p.pace = newPace(begin, cfg.Rate/float64(cfg.Batch), id, cfg.Connections)
	}
	return p, nil
}

// unsent returns the number of requests that were due by t but not sent.
func (p *producer) unsent(t time.Time) int64 {
	if p.pace == nil {
		return 0
	}
	return max(p.pace.dueBy(t)-p.sent, 0)
}

// run sends until ctx is cancelled, and reconnects if necessary. It returns an error
// only if the first connection fails.
func (p *producer) run(ctx context.Context) error {
	for first := true; ctx.Err() == nil; first = false {
		s, err := p.cfg.dial(ctx, p.broker.addr)
		if err != nil {
			if first && ctx.Err() == nil {
				return fmt.Errorf("broker: %w", &remoting.ConnectError{Addr: p.broker.addr, Err: err})
			}
			sleep.For(ctx, time.Until(time.Now().Add(redialEvery)))
			continue
		}
		newSession(p, s).run(ctx)
	}
	return nil
}

// session is the use of one connection. The writer takes a free slot for each
// request, and the reader returns it with the response.
type session struct {
	*producer
	s      *stream
	slots  []slot
	free   chan int      // indexes of free slots
	halves chan int      // indexes of slots whose half message is stored; nil without transactions
	broken chan struct{} // closed by the reader when the connection is lost
}

// slot is a request in flight. The response has the same opaque number.
type slot struct {
	opaque     atomic.Int32
	start      atomic.Int64 // time at which it was sent or scheduled, ns since 1970
	generation int32

	seq                    int64 // number of the message
	half                   bool  // waits for the response to a half message
	queueOffset, logOffset int64 // of the half message
}

func newSession(p *producer, s *stream) *session {
	n := &session{producer: p, s: s, slots: make([]slot, p.cfg.Depth), free: make(chan int, p.cfg.Depth), broken: make(chan struct{})}
	for i := range n.slots {
		n.free <- i
	}
	if p.cfg.Transactions {
		n.halves = make(chan int, p.cfg.Depth)
	}
	return n
}

func (n *session) run(ctx context.Context) {
	go n.read()
	err := n.write(ctx)
	if err == nil {
		err = n.drain()
	}
	_ = n.s.nc.Close()
	<-n.broken
	lost := int64(len(n.slots)-len(n.free)) * int64(n.cfg.Batch)
	n.rec.record(func(t *tally) {
		t.lost += lost
		if err != nil && ctx.Err() == nil {
			t.breaks++
		}
	})
}

var errBroken = errors.New("connection lost")

// write sends until ctx is cancelled or the connection breaks.
func (n *session) write(ctx context.Context) error {
	for {
		start := time.Now()
		if n.pace != nil {
			due := n.pace.due(n.sent)
			if due.After(start) {
				timer := time.NewTimer(due.Sub(start))
				_, _, err := n.take(ctx, nil, timer.C)
				timer.Stop()
				if err != nil || ctx.Err() != nil {
					return err
				}
			}
			start = due
		}
		slot, waited, err := n.take(ctx, n.free, nil)
		if err != nil || slot < 0 {
			return err
		}
		if waited && n.pace == nil {
			start = time.Now()
		}
		if err := n.send(slot, start); err != nil {
			return err
		}
	}
}

// take returns a free slot, or -1 when timeout fires or ctx is cancelled. waited reports whether
// it had to wait for the slot. Meanwhile it commits transactions whose half message is stored.
func (n *session) take(ctx context.Context, free <-chan int, timeout <-chan time.Time) (slot int, waited bool, err error) {
	for {
		select {
		case i := <-n.halves:
			if err := n.commit(i); err != nil {
				return -1, waited, err
			}
			continue
		default:
		}
		select {
		case <-ctx.Done():
			return -1, waited, n.s.w.Flush()
		case <-n.broken:
			return -1, waited, errBroken
		case slot = <-free:
			return slot, waited, nil
		default:
		}
		if err := n.s.w.Flush(); err != nil {
			return -1, waited, err
		}
		waited = true
		select {
		case <-ctx.Done():
			return -1, waited, nil
		case <-timeout:
			return -1, waited, nil
		case <-n.broken:
			return -1, waited, errBroken
		case slot = <-free:
			return slot, waited, nil
		case i := <-n.halves:
			if err := n.commit(i); err != nil {
				return -1, waited, err
			}
		}
	}
}

// nextOpaque returns the number of the next request of a slot.
func (n *session) nextOpaque(i int) int32 {
	s := &n.slots[i]
	s.generation++
	if s.generation >= (lastOpaque-firstOpaque)/int32(len(n.slots)) {
		s.generation = 0
	}
	return firstOpaque + s.generation*int32(len(n.slots)) + int32(i)
}

func (n *session) send(i int, start time.Time) error {
	s, opaque := &n.slots[i], n.nextOpaque(i)
	s.seq, s.half = n.sent, n.cfg.Transactions
	s.start.Store(start.UnixNano())
	s.opaque.Store(opaque)
	// Round-robin; each connection starts at a different queue.
	queue := int((n.sent + int64(n.id)) % int64(n.broker.queues))
	n.frame.patch(opaque, queue, start.UnixMilli(), n.sent)
	if n.cfg.timed() {
		n.frame.setDeliveryTime(start.Add(n.cfg.Delay + spread(n.cfg.DelaySpread, n.sent)).UnixMilli())
	}
	n.sent++
	return n.s.send(n.frame.b)
}

// spread returns a part of d for message number seq, so that any number of messages are
// distributed evenly.
func spread(d time.Duration, seq int64) time.Duration {
	const goldenRatio = 0.6180339887498949
	_, part := math.Modf(float64(seq) * goldenRatio)
	return time.Duration(part * float64(d))
}

// commit ends the transaction of the message in a slot.
func (n *session) commit(i int) error {
	s, opaque := &n.slots[i], n.nextOpaque(i)
	s.half = false
	s.opaque.Store(opaque)
	n.end.patch(opaque, s.queueOffset, s.logOffset, s.seq)
	return n.s.send(n.end.b)
}

// read processes responses until the connection ends.
func (n *session) read() {
	defer close(n.broken)
	for {
		c, err := n.s.next()
		if err != nil {
			return
		}
		if !c.IsResponse() {
			continue
		}
		i := int(c.Opaque-firstOpaque) % len(n.slots)
		if c.Opaque < firstOpaque || !n.slots[i].opaque.CompareAndSwap(c.Opaque, 0) {
			continue
		}
		if n.slots[i].half && c.Code == protocol.Success {
			if err := n.slots[i].readHalf(c); err != nil {
				n.rec.record(func(t *tally) { t.fail(c.Code, 1, shorten(err.Error())) })
				return
			}
			n.halves <- i
			continue
		}
		n.answered(c, time.Duration(time.Now().UnixNano()-n.slots[i].start.Load()))
		n.free <- i
	}
}

// readHalf stores where the half message is.
func (s *slot) readHalf(c *remoting.Command) error {
	var h protocol.SendResponse
	err := h.Decode(c.Fields)
	if err == nil {
		_, s.logOffset, err = message.ParseOffsetID(string(h.MessageID))
	}
	s.queueOffset = h.QueueOffset
	if err != nil {
		return fmt.Errorf("read the response to a half message: %w", err)
	}
	return nil
}

func (n *session) answered(c *remoting.Command, took time.Duration) {
	batch := int64(n.cfg.Batch)
	n.rec.mu.Lock()
	defer n.rec.mu.Unlock()
	t := n.rec.now
	t.requests++
	t.record(took)
	if c.Code != protocol.Success {
		t.fail(c.Code, batch, shorten(c.Remark))
		return
	}
	t.messages += batch
	t.bytes += batch * int64(n.cfg.Size)
}

func shorten(s string) string { return s[:min(len(s), maxRefusalLen)] }

// drain waits for the outstanding responses, and commits the outstanding transactions.
func (n *session) drain() error {
	timer := time.NewTimer(drainTimeout)
	defer timer.Stop()
	held := 0
	defer func() {
		for range held {
			n.free <- 0 // the caller counts the free slots
		}
	}()
	for held < len(n.slots) {
		slot, _, err := n.take(context.Background(), n.free, timer.C)
		if err != nil {
			return err
		}
		if slot < 0 {
			return errBroken
		}
		held++
	}
	return nil
}
