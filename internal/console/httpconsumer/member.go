// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package httpconsumer

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	roundTime  = 2 * time.Second        // after which a waiting receive looks at the route and the members again
	retryPause = 200 * time.Millisecond // after a round in which nothing could be read
	// pullGrace is how long a server goes on pulling after the last pull consumer has left. Consumers are missing during their deployment,
	// and at a restarted broker until their next heartbeat.
	pullGrace      = time.Minute
	heartbeatPause = 10 * time.Second
)

// member is the part of this server in one group, for one program or for all programs without a name.
type member struct {
	Subscription
	key      string
	program  Program   // of the first receive
	since    time.Time // of the first receive
	s        *Service
	filter   *protocol.SubscriptionData
	idle     *time.Timer
	requests int                   // in progress; guarded by Service.mu
	puller   vsync.Pointer[puller] // nil while the member pops; changed under mu

	mu        vsync.Mutex // guards the following fields
	closed    bool
	pullUntil time.Time
	servedAt  time.Time                  // of the last round of a program that was not paused
	announced map[admin.Broker]time.Time // when each broker was last told about the member that pops
}

// source is a broker that has the topic.
type source struct {
	admin.Broker
	protocol.ConsumeMode
}

// batch is the result of a receive so far.
type batch struct {
	messages     []Message
	limit, bytes int
	addr         string // Program.Addr
	invisible    time.Duration

	memory *budget.Reservation
	until  time.Time // end of the wait
	need   int       // see protocol.PopResponse.NeedBytes
	short  bool      // there is no memory for more messages
}

func (b *batch) add(m Message) { b.messages, b.bytes = append(b.messages, m), b.bytes+len(m.Body) }
func (b *batch) full() bool    { return len(b.messages) >= b.limit || b.bytes >= MaxBytes || b.short }

// Receive waits for the first message, and then returns up to req.Max of those that are there. While brokers fail, it tries again until
// the wait is over. The messages are added to memory, which the caller releases.
func (s *Service) Receive(ctx context.Context, sub Subscription, from Program, req Request, memory *budget.Reservation) ([]Message, error) {
	until := time.Now().Add(req.Wait)
	brokers, err := s.admin.MastersOfTopic(ctx, admin.Target{}, sub.Topic)
	if err != nil {
		return nil, err
	}
	m, err := s.use(sub, from)
	if err != nil {
		return nil, err
	}
	defer s.release(m)
	b := &batch{limit: req.Max, addr: from.Addr, invisible: cmp.Or(req.Invisible, ackTime), memory: memory, until: until}
	for {
		left := max(time.Until(until), 0)
		err := m.round(ctx, brokers, b, min(left, roundTime))
		switch {
		case len(b.messages) > 0 || b.short || ctx.Err() != nil:
			return b.messages, nil
		case left == 0 || isRefusal(err):
			return nil, err
		case err != nil:
			sleep.For(ctx, retryPause)
		}
		if current, err := s.admin.MastersOfTopic(ctx, admin.Target{}, sub.Topic); err == nil {
			brokers = current
		}
	}
}

// isRefusal reports whether a further attempt would fail in the same way.
func isRefusal(err error) bool {
	_, limited := errors.AsType[LimitError](err)
	return limited || errors.Is(err, admin.ErrInvalid) || errors.Is(err, client.ErrClosed) ||
		hasCode(err, protocol.NoPermission, protocol.InvalidParameter, protocol.TopicNotExist, protocol.SubscriptionGroupNotExist)
}

func hasCode(err error, codes ...int32) bool {
	return slices.ContainsFunc(codes, func(code int32) bool { return admin.IsCode(err, code) })
}

// round adds messages to b. If there are none, it waits until there may be some. No pop waits at a broker: it could take a message that
// belongs to a pull consumer that has joined meanwhile, or whose request has been answered from another broker.
func (m *member) round(ctx context.Context, brokers []admin.Broker, b *batch, wait time.Duration) error {
	sources, err := m.sources(ctx, brokers, b.addr)
	if len(sources) == 0 {
		return err
	}
	if m.program.Name == "" && slices.ContainsFunc(sources, func(s source) bool { return s.DeliversToAll }) {
		return needsName(m.Group)
	}
	if m.isPaused(sources) {
		m.stayListed(ctx, sources)
		sleep.For(ctx, wait)
		return nil
	}
	p, pops, err := m.join(ctx, sources)
	if err != nil {
		return err
	}
	sources = slices.DeleteFunc(sources, func(s source) bool { return s.Paused || !s.Poppable })
	err = m.popAll(ctx, sources, b, !pops) // no pull consumer reads the retries from a time when the group popped
	switch {
	case len(b.messages) > 0 || b.short:
	case p != nil:
		p.take(ctx, b, wait)
	case err != nil || wait == 0:
		return err
	case pops && len(sources) > 0:
		m.await(ctx, sources, b.addr, wait)
	default:
		sleep.For(ctx, wait)
	}
	return nil
}

// sources returns the brokers that have responded, and the error of the others.
func (m *member) sources(ctx context.Context, brokers []admin.Broker, addr string) (list []source, err error) {
	modes, err := admin.Each("receive from topic "+m.Topic, brokers, func(b admin.Broker) (*protocol.ConsumeMode, error) {
		h := &protocol.ConsumeModeHeader{Group: m.Group, Topic: m.Topic, ClientAddr: addr, MemberFields: m.fields()}
		req := request(protocol.GetConsumeMode, h)
		body, err := admin.Fetch[protocol.ConsumeMode](ctx, m.s.admin, b.Addr, req, "the members of group "+m.Group)
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return &protocol.ConsumeMode{}, nil
		}
		return body, err
	})
	for i, mode := range modes {
		if mode != nil {
			list = append(list, source{brokers[i], *mode})
		}
	}
	return list, err
}

func request(code int32, fields any) *remoting.Command {
	return &remoting.Command{Code: code, Header: header.Of(fields)}
}

// join makes the member pull or pop, as the group requires. It does neither while the pullers of this and other servers are leaving.
func (m *member) join(ctx context.Context, sources []source) (p *puller, pops bool, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, false, client.ErrClosed
	}
	pulled := false
	for _, s := range sources {
		if s.DeliversToAll { // such a group refuses pulls
			m.pullUntil = time.Time{}
		}
		pulled = pulled || len(s.PullMembers) > 0
		// Only the pull consumers of applications are a reason to pull. The pullers of other HTTP consumers are not.
		isApplication := func(id string) bool { return !strings.Contains(id, "@"+protocol.PullerInstance) }
		if !s.Poppable || slices.ContainsFunc(s.PullMembers, isApplication) {
			m.pullUntil = time.Now().Add(pullGrace)
		}
	}
	p = m.puller.Load()
	switch {
	case time.Now().Before(m.pullUntil):
		if p == nil {
			m.withdrawLocked()
			p, err = m.s.startPuller(m.Subscription, m.clientID(), sources[0].ConsumeMode)
			m.puller.Store(p)
		}
		return p, false, err
	case p != nil && (p.unacknowledged() == 0 || time.Since(m.pullUntil) > ackTime+roundTime):
		m.s.stopPuller(m.puller.Swap(nil))
	case p == nil && !pulled:
		m.announceLocked(ctx, sources)
		return nil, true, nil
	}
	return nil, false, nil
}

// announceLocked has the member listed in its group, for tools and for the check of subscriptions. Pops work without that.
func (m *member) announceLocked(ctx context.Context, sources []source) {
	for _, s := range sources {
		if time.Since(m.announced[s.Broker]) >= heartbeatPause {
			m.announced[s.Broker] = time.Now()
			_ = m.relay(ctx, s.Broker, protocol.RelayedConsumer{Group: m.Group, Language: remoting.LanguageHTTP.String(), Subscriptions: []*protocol.SubscriptionData{m.filter}})
		}
	}
}

// stayListed keeps a paused member that pops in the list of its group, so that operators see it.
func (m *member) stayListed(ctx context.Context, sources []source) {
	pulled := slices.ContainsFunc(sources, func(s source) bool { return len(s.PullMembers) > 0 })
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed && !pulled && m.puller.Load() == nil {
		m.announceLocked(ctx, sources)
	}
}

// withdrawLocked undoes announceLocked, because pull consumers leave queues to each listed member. If that fails, the entry expires.
func (m *member) withdrawLocked() {
	_, _ = admin.Change("leave group "+m.Group, slices.Collect(maps.Keys(m.announced)), func(b admin.Broker) error {
		return m.relay(context.Background(), b, protocol.RelayedConsumer{})
	})
	clear(m.announced)
}

func (m *member) relay(ctx context.Context, b admin.Broker, c protocol.RelayedConsumer) error {
	c.ClientID = m.clientID()
	if m.program.Name != "" {
		c.Addr = m.program.Addr
	}
	body := javajson.Marshal(&protocol.RelayedConsumers{Consumers: []protocol.RelayedConsumer{c}}, javajson.Standard)
	_, err := m.s.admin.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.RelayConsumers, Body: body})
	return err
}

func (m *member) close(withdraw bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed = true; withdraw {
		m.withdrawLocked()
	}
	if p := m.puller.Swap(nil); p != nil {
		m.s.stopPuller(p)
	}
}
