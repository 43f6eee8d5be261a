// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package quota

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

func newLimiter(t *testing.T, quotas ...Quota) *Limiter {
	t.Helper()
	l := NewLimiter(metadata.InMemory(), slog.New(slog.DiscardHandler))
	for _, q := range quotas {
		c := Change{Subject: q.Subject, Messages: &q.Messages, Bytes: &q.Bytes, ReadBytes: &q.ReadBytes, Connections: &q.Connections}
		if _, err := l.Change(t.Context(), &c); err != nil {
			t.Fatal(err)
		}
	}
	return l
}

var (
	begin          = time.Unix(1e9, 0)
	alice, orders  = Subject{User, "alice"}, Subject{Topic, "orders"}
	anybody, every = Subject{User, Default}, Subject{Topic, Default}
	media          = Subject{Namespace, "media"}
)

func TestSendRates(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name         string
		quotas       []Quota
		client       Client
		topic        string
		batch, bytes int
		want         int // of 10,000 requests in 10 s
	}{
		{"no quota", nil, Client{User: "alice"}, "orders", 1, 1, 10_000},
		{"messages of a topic: a second at once, then the rate", []Quota{{Subject: orders, Messages: 100}}, Client{}, "orders", 1, 1, 1099},
		{"one message a second", []Quota{{Subject: orders, Messages: 1}}, Client{}, "orders", 1, 1, 10},
		{"batches count their messages", []Quota{{Subject: orders, Messages: 100}}, Client{}, "orders", 10, 1, 110},
		{"messages above the bytes of a second", []Quota{{Subject: alice, Bytes: 1000}}, Client{User: "alice"}, "orders", 1, 4000, 3},
		{"the lower of user and topic", []Quota{{Subject: alice, Messages: 500}, {Subject: orders, Messages: 10}}, Client{User: "alice"}, "orders", 1, 1, 109},
		{"another topic", []Quota{{Subject: orders, Messages: 1}}, Client{}, "other", 1, 1, 10_000},
		{"default quota", []Quota{{Subject: anybody, Messages: 10}}, Client{User: "bob"}, "orders", 1, 1, 109},
		{"an own quota replaces the default", []Quota{{Subject: anybody, Messages: 10}, {Subject: alice}}, Client{User: "alice"}, "orders", 1, 1, 10_000},
		{"administrators have no default", []Quota{{Subject: anybody, Messages: 10}}, Client{User: "root", Admin: true}, "orders", 1, 1, 10_000},
		{"a namespace", []Quota{{Subject: media, Messages: 10}}, Client{}, "media%clips", 1, 1, 109},
		{"a topic's quota does not replace that of its namespace", []Quota{{Subject: media, Messages: 10}, {Subject: Subject{Topic, "media%clips"}}},
			Client{}, "media%clips", 1, 1, 109},
		{"another namespace", []Quota{{Subject: media, Messages: 10}}, Client{}, "shop%media", 1, 1, 10_000},
		{"retries have no default", []Quota{{Subject: every, Messages: 10}}, Client{}, "%RETRY%g", 1, 1, 10_000},
	} {
		l, admitted := newLimiter(t, row.quotas...), 0
		for i := range 10_000 {
			if p := l.For(row.client, row.topic); p.Send(row.batch, row.bytes, begin.Add(time.Duration(i)*time.Millisecond)) == nil {
				admitted++
			}
		}
		if admitted < row.want-row.want/100 || admitted > row.want+row.want/100 {
			t.Errorf("%s: %d requests admitted, want %d", row.name, admitted, row.want)
		}
	}
}

func TestRefusalByTheTopicCostsTheUserNothing(t *testing.T) {
	t.Parallel()
	l := newLimiter(t, Quota{Subject: alice, Messages: 2}, Quota{Subject: every, Messages: 1})
	for i, row := range []struct{ topic, refusal string }{{"a", ""}, {"a", "topic a"}, {"a", "topic a"}, {"b", ""}, {"c", "user alice"}} {
		p := l.For(Client{User: "alice"}, row.topic)
		if err := p.Send(1, 1, begin); (err == nil) != (row.refusal == "") || err != nil && !strings.Contains(err.Error(), row.refusal) {
			t.Errorf("send %d: %v, want %q", i, err, row.refusal)
		}
	}
}

func TestReadsWaitUntilTheDeliveredBytesArePaid(t *testing.T) {
	t.Parallel()
	p := newLimiter(t, Quota{Subject: orders, ReadBytes: 1000}).For(Client{}, "orders")
	if err := p.Read(begin); err != nil || !p.LimitsReads() {
		t.Fatal(err)
	}
	p.Delivered(3000, begin)
	e, refused := errors.AsType[*Exceeded](p.Read(begin))
	if !refused || p.Read(begin.Add(e.Wait/2)) == nil || p.Read(begin.Add(e.Wait+time.Millisecond)) != nil || e.Wait.Round(time.Second) != 2*time.Second {
		t.Errorf("refusal %+v", e)
	}
}

type conn struct{ closed atomic.Bool }

func (c *conn) Closed() bool { return c.closed.Load() }

func TestConnections(t *testing.T) {
	t.Parallel()
	l, now := newLimiter(t, Quota{Subject: anybody, Connections: 2}), begin
	a, b, c := new(conn), new(conn), new(conn)
	connects := func(user string, c *conn) bool {
		now = now.Add(time.Second)
		p := l.For(Client{User: user, Conn: c}, "")
		return p.Connect(now) == nil
	}
	if !connects("alice", a) || !connects("alice", b) || connects("alice", c) || !connects("alice", a) || !connects("bob", c) {
		t.Error("each user may have two connections")
	}
	if l.forgetIdle(now); connects("alice", c) {
		t.Error("open connections were forgotten")
	}
	if a.closed.Store(true); !connects("alice", c) {
		t.Error("a closed connection still counts")
	}
	b.closed.Store(true)
	c.closed.Store(true)
	if l.forgetIdle(now); len(l.usages) != 0 {
		t.Errorf("%d idle users are kept", len(l.usages))
	}
}

func TestChanges(t *testing.T) {
	t.Parallel()
	l := newLimiter(t, Quota{Subject: alice, Messages: 5, Bytes: 6})
	if got, err := l.Change(t.Context(), &Change{Subject: alice, Bytes: new(int64(7))}); err != nil || got.Quotas[0] != (Quota{Subject: alice, Messages: 5, Bytes: 7}) {
		t.Errorf("%+v, %v", got, err)
	}
	for _, c := range []Change{
		{Subject: Subject{"queue", "q"}}, {Subject: Subject{Group, Default}}, {Subject: Subject{Group, "g"}, Bytes: new(int64(1))}, {Subject: Subject{User, ""}}, {Subject: Subject{Topic, "orders*"}}, {Subject: Subject{Topic, "a b"}},
		{Subject: orders, Connections: new(int64(1))}, {Subject: alice, Messages: new(int64(-1))}, {Subject: alice, Bytes: new(int64(1 << 62))},
	} {
		if _, err := l.Change(t.Context(), &c); !errors.Is(err, ErrInvalid) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if _, err := l.Change(t.Context(), &Change{Subject: alice, Delete: true}); err != nil || l.Active() {
		t.Errorf("after the last deletion: %v, active %v", err, l.Active())
	}
}

func TestRefund(t *testing.T) {
	t.Parallel()
	for _, q := range []Quota{{Subject: orders, Messages: 2}, {Subject: alice, Bytes: 200}} {
		p := newLimiter(t, q).For(Client{User: "alice"}, "orders")
		admits := func() bool { return p.Send(1, 100, begin) == nil }
		for range 2 {
			if !admits() {
				t.Fatalf("%+v: a message within the quota is refused", q)
			}
		}
		p.Refund(1, 100)
		if first, second := admits(), admits(); !first || second {
			t.Errorf("%+v: admitted after the refund of one message: %t, then %t", q, first, second)
		}
	}
}
