// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package quota

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Limiter applies the quotas in one process. Its methods may be called concurrently, and only Run blocks.
type Limiter struct {
	store    *metadata.Store
	log      *slog.Logger
	refusals *prometheus.CounterVec
	exceeded faultlog.Fault

	loading sync.Mutex                        // held while quotas is replaced
	quotas  vsync.Pointer[map[Subject]*Quota] // nil: there are none

	mu     sync.RWMutex
	usages map[Subject]*usage
}

// maxUsages limits the subjects of default quotas that are measured by themselves. Further ones share one allowance.
const maxUsages = 100_000

// NewLimiter returns a limiter with the quotas in a store. It is a prometheus.Collector.
func NewLimiter(store *metadata.Store, log *slog.Logger) *Limiter {
	l := &Limiter{store: store, log: log, usages: map[Subject]*usage{}}
	l.refusals = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "goddard_quota_refusals_total",
		Help: "Requests that a quota has refused. kind and name are those of the quota; limit is messages, bytes, read-bytes or connections.",
	}, []string{"kind", "name", "limit"})
	l.load()
	return l
}

// Describe implements prometheus.Collector.
func (l *Limiter) Describe(to chan<- *prometheus.Desc) { l.refusals.Describe(to) }

// Collect implements prometheus.Collector.
func (l *Limiter) Collect(to chan<- prometheus.Metric) { l.refusals.Collect(to) }

// Run follows the changes of the quotas, and forgets idle subjects, until ctx ends.
func (l *Limiter) Run(ctx context.Context) error {
	w := l.store.Watch(entries)
	defer w.Close()
	tick := time.NewTicker(10 * time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-w.C:
			w.Take()
			l.load()
		case now := <-tick.C:
			l.forgetIdle(now)
		}
	}
}

// list returns the stored quotas, sorted.
func (l *Limiter) list() []Quota {
	list := []Quota{}
	for _, e := range l.store.List(entries) {
		var q Quota
		if err := e.Decode(&q); err != nil {
			l.log.Error("a quota is ignored, because it cannot be read: set it again", "quota", e.Key, "err", err)
			continue
		}
		list = append(list, q)
	}
	return list
}

func (l *Limiter) load() {
	l.loading.Lock()
	defer l.loading.Unlock()
	next := map[Subject]*Quota{}
	for _, q := range l.list() {
		next[q.Subject] = &q
	}
	for s := range l.current() {
		if next[s] == nil {
			l.refusals.DeletePartialMatch(prometheus.Labels{"kind": string(s.Kind), "name": s.Name})
		}
	}
	if len(next) == 0 {
		l.quotas.Store(nil)
		return
	}
	l.quotas.Store(&next)
}

func (l *Limiter) current() map[Subject]*Quota {
	if quotas := l.quotas.Load(); quotas != nil {
		return *quotas
	}
	return nil
}

// Active reports whether there is any quota. l may be nil.
func (l *Limiter) Active() bool { return l != nil && l.quotas.Load() != nil }

// GroupRate returns the messages per second that a consumer group may get from the cluster, or 0 without a limit. l may be nil.
func (l *Limiter) GroupRate(group string) int64 {
	if l.Active() {
		if q := l.current()[Subject{Group, group}]; q != nil {
			return q.Messages
		}
	}
	return 0
}

func (l *Limiter) forgetIdle(now time.Time) {
	quotas := l.current()
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.usages, func(s Subject, u *usage) bool {
		q := quotas[s]
		if q == nil {
			q = quotas[Subject{s.Kind, Default}]
		}
		return q == nil || u.idle(q, now)
	})
}

// Client is who makes a request.
type Client struct {
	User  string // "": not known
	Admin bool   // an administrator or a server, to which the default quota of users does not apply
	Conn  Conn   // nil: the request was forwarded
}

// account is a subject with its quota. The zero value has no limits.
type account struct {
	*Quota
	name string
	*usage
}

// Pass holds the quotas that apply to a request.
type Pass struct {
	limiter  *Limiter
	conn     Conn
	accounts [3]account // of the user, the topic and its namespace, in the order of locking
}

// For returns the quotas of a client and a topic. topic may be empty.
func (l *Limiter) For(c Client, topic string) Pass {
	p, quotas := Pass{limiter: l, conn: c.Conn}, l.current()
	if c.User != "" {
		p.accounts[0] = l.account(quotas, Subject{User, c.User}, !c.Admin)
	}
	if topic != "" && len(topic) <= maxName {
		p.accounts[1] = l.account(quotas, Subject{Topic, topic}, !protocol.IsRetryTopic(topic) && !protocol.IsSystemTopic(topic))
		if name := namespace.OfName(topic); name != "" {
			p.accounts[2] = l.account(quotas, Subject{Namespace, name}, false)
		}
	}
	return p
}

func (l *Limiter) account(quotas map[Subject]*Quota, s Subject, byDefault bool) account {
	q := quotas[s]
	if q == nil && byDefault {
		q = quotas[Subject{s.Kind, Default}]
	}
	if q == nil {
		return account{}
	}
	l.mu.RLock()
	u := l.usages[s]
	l.mu.RUnlock()
	if u != nil {
		return account{q, s.Name, u}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	key := s
	if len(l.usages) >= maxUsages {
		key = q.Subject
	}
	if l.usages[key] == nil {
		l.usages[key] = new(usage)
	}
	return account{q, s.Name, l.usages[key]}
}

// each calls f for the accounts that have a quota, until it returns an error. The accounts must be locked.
func (p *Pass) each(f func(*account) error) error {
	for i := range p.accounts {
		if a := &p.accounts[i]; a.Quota != nil {
			if err := f(a); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *Pass) lock() {
	_ = p.each(func(a *account) error { a.mu.Lock(); return nil })
}

func (p *Pass) unlock() {
	_ = p.each(func(a *account) error { a.mu.Unlock(); return nil })
}

// Connect counts the connection of the request. The error is an *Exceeded, as those of Send and Read.
func (p *Pass) Connect(now time.Time) error {
	a := &p.accounts[0]
	if a.Quota == nil || a.Connections == 0 || p.conn == nil {
		return nil
	}
	a.mu.Lock()
	within := a.connectLocked(p.conn, a.Connections, now)
	a.mu.Unlock()
	if within {
		return nil
	}
	return p.report(&Exceeded{Quota: a.Quota, Name: a.name, Limit: "connections", Value: a.Connections})
}

// Send counts messages that the client sends. If there is an error, nothing is counted.
func (p *Pass) Send(messages, bytes int, now time.Time) error {
	p.lock()
	err := p.each(func(a *account) error {
		if err := a.check(&a.messages, "messages", a.Messages, now); err != nil {
			return err
		}
		return a.check(&a.bytes, "bytes", a.Bytes, now)
	})
	if err == nil {
		_ = p.each(func(a *account) error {
			a.messages.used += float64(messages)
			a.bytes.used += float64(bytes)
			return nil
		})
	}
	p.unlock()
	return p.report(err)
}

// Refund undoes a successful call of Send, for messages that will be counted again in another request.
func (p *Pass) Refund(messages, bytes int) {
	p.lock()
	defer p.unlock()
	_ = p.each(func(a *account) error {
		a.messages.used = max(a.messages.used-float64(messages), 0)
		a.bytes.used = max(a.bytes.used-float64(bytes), 0)
		return nil
	})
}

// LimitsReads reports whether Read and Delivered do anything.
func (p *Pass) LimitsReads() (limits bool) {
	_ = p.each(func(a *account) error { limits = limits || a.ReadBytes > 0; return nil })
	return limits
}

// Read returns an error while the client must not ask for messages.
func (p *Pass) Read(now time.Time) error {
	p.lock()
	err := p.each(func(a *account) error { return a.check(&a.read, "read-bytes", a.ReadBytes, now) })
	p.unlock()
	return p.report(err)
}

// Delivered counts the bytes of a response, whose size is not known when Read is called.
func (p *Pass) Delivered(bytes int, now time.Time) {
	p.lock()
	defer p.unlock()
	_ = p.each(func(a *account) error {
		a.read.wait(a.ReadBytes, now)
		a.read.used += float64(bytes)
		return nil
	})
}

func (a *account) check(b *bucket, limit string, rate int64, now time.Time) error {
	if wait := b.wait(rate, now); wait > 0 {
		return &Exceeded{Quota: a.Quota, Name: a.name, Limit: limit, Value: rate, Wait: wait}
	}
	return nil
}

// report counts and logs a refusal, and returns it.
func (p *Pass) report(err error) error {
	if e, ok := err.(*Exceeded); ok {
		p.limiter.refusals.WithLabelValues(string(e.Quota.Kind), e.Quota.Name, e.Limit).Inc()
		p.limiter.exceeded.Failed(p.limiter.log, slog.LevelWarn, "requests are refused because of a quota: see 'goddard quota list'",
			string(e.Quota.Kind), e.Name, "limit", e.Limit)
	}
	return err
}

// Exceeded is the error for a request that a quota refuses.
type Exceeded struct {
	Quota *Quota
	Name  string // of the subject; that of the quota may be Default
	Limit string // as the flag of 'goddard quota set'
	Value int64
	Wait  time.Duration // until a request is admitted; 0: until a connection is closed
}

func (e *Exceeded) Error() string {
	if e.Wait == 0 {
		return fmt.Sprintf("%s %s %s has reached its quota of %d %s at this server: close one of them", protocol.QuotaRemark, e.Quota.Kind, e.Name, e.Value, e.Limit)
	}
	return fmt.Sprintf("%s %s %s has reached its quota of %d %s per second at this server: try again in %d ms",
		protocol.QuotaRemark, e.Quota.Kind, e.Name, e.Value, e.Limit, e.Wait.Milliseconds()+1)
}
