// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package heartbeat

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Broker is the source of heartbeats. Only the goroutine of Sender.Run calls its functions, and those of its Reports.
type Broker struct {
	// Controllers returns the addresses of the controllers.
	Controllers func() []string
	// Report returns the present state of the broker.
	Report func() Report
	// Ask receives a value when heartbeats must be sent at once.
	Ask <-chan struct{}
}

// Report is the state of a broker at one moment, which can be sent to several controllers.
type Report interface {
	// Request returns the heartbeat for a controller whose last response arrived the given time ago.
	Request(sinceResponse time.Duration) *remoting.Command
	// Ended is called with the response of a controller, or with the reason why there is none.
	Ended(addr string, resp *remoting.Command, err error)
}

// contact is the state of the heartbeats from one broker to one controller. At most one is on its way.
type contact struct {
	addr     string
	answered time.Time      // When the last response arrived.
	pending  Report         // It is nil unless a heartbeat is on its way.
	conn     *remoting.Conn // The connection of that heartbeat, or nil if it had to connect first.
	again    bool           // The broker has asked meanwhile, so the response may be too old for it.
}

// outcome is the end of a heartbeat.
type outcome struct {
	to   *contact
	resp *remoting.Command
	err  error
}

// stream holds the heartbeats of one broker.
type stream struct {
	sender     *Sender
	broker     Broker
	contacts   map[string]*contact // The key is the address.
	connecting sync.WaitGroup

	wake  chan struct{} // It receives a value when ended has grown.
	mu    vsync.Mutex
	ended []outcome
}

// Run sends the heartbeats of a broker to the Recipients until ctx ends. A silent controller delays no other one.
func (s *Sender) Run(ctx context.Context, b Broker) {
	st := &stream{sender: s, broker: b, contacts: map[string]*contact{}, wake: make(chan struct{}, 1)}
	defer st.connecting.Wait()
	s.count(1)
	defer s.count(-1)
	flushAll(st.send(ctx, st.recipients(), false))
	beat := time.NewTimer(sleep.UntilBeat(Interval))
	defer beat.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-beat.C:
			beat.Reset(sleep.UntilBeat(Interval))
			st.receive(ctx)
			s.gather(st.send(ctx, st.recipients(), false))
		case <-b.Ask:
			flushAll(st.send(ctx, st.recipients(), true))
		case <-st.wake:
			st.receive(ctx)
		}
	}
}

// recipients returns the controllers that get heartbeats now, and forgets the others. If one of those regains its vote,
// the time in between must not count as a time without responses.
func (st *stream) recipients() []string {
	addrs := st.sender.Recipients(st.broker.Controllers())
	maps.DeleteFunc(st.contacts, func(addr string, c *contact) bool {
		return c.pending == nil && !slices.Contains(addrs, addr)
	})
	return addrs
}

// send begins a heartbeat to each address that is not waiting for one. It returns the connections that must be flushed.
func (st *stream) send(ctx context.Context, addrs []string, asked bool) (conns []*remoting.Conn) {
	report := st.broker.Report()
	for _, addr := range addrs {
		c := st.contacts[addr]
		if c == nil {
			c = &contact{addr: addr, answered: time.Now()}
			st.contacts[addr] = c
		}
		if c.pending != nil {
			c.again = c.again || asked
			continue
		}
		c.pending, c.again, c.conn = report, false, st.sender.client.Current(addr)
		st.begin(ctx, c, report.Request(time.Since(c.answered)))
		if c.conn != nil {
			conns = append(conns, c.conn)
		}
	}
	return conns
}

// begin puts a heartbeat into the buffer of its connection. Without a connection, a goroutine connects and sends it.
func (st *stream) begin(ctx context.Context, c *contact, req *remoting.Command) {
	if c.conn == nil {
		st.connecting.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, Timeout)
			defer cancel()
			resp, err := st.sender.Call(ctx, c.addr, req)
			st.end(outcome{c, resp, err})
		})
		return
	}
	_, err := c.conn.Begin(req, time.Now().Add(Timeout), func(resp *remoting.Command, err error) {
		if err == nil {
			resp = resp.Clone()
		}
		st.end(outcome{c, resp, err})
	})
	if err != nil {
		st.end(outcome{to: c, err: err})
	}
}

// end passes an outcome to the goroutine of Run. It does not block, because other brokers use the connection, too.
func (st *stream) end(o outcome) {
	st.mu.Lock()
	st.ended = append(st.ended, o)
	st.mu.Unlock()
	background.Notify(st.wake)
}

// receive tells the broker of the heartbeats that have ended, and repeats those for which it has asked meanwhile.
func (st *stream) receive(ctx context.Context) {
	st.mu.Lock()
	ended := st.ended
	st.ended = nil
	st.mu.Unlock()
	var again []string
	for _, o := range ended {
		c := o.to
		c.pending.Ended(c.addr, o.resp, o.err)
		c.pending = nil
		if o.err == nil {
			c.answered = time.Now()
		} else if c.seemsCut(o.err) {
			st.sender.client.Retire(c.addr, c.conn)
		}
		if c.again {
			again = append(again, c.addr)
		}
	}
	if len(again) > 0 && ctx.Err() == nil {
		flushAll(st.send(ctx, again, false))
	}
}

// seemsCut reports whether a heartbeat has failed with err on a connection that has been silent for reconnectAfter.
func (c *contact) seemsCut(err error) bool {
	return c.conn != nil && errors.Is(err, remoting.ErrTimeout) &&
		min(time.Since(c.answered), time.Since(c.conn.Opened())) >= reconnectAfter
}
