// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"fmt"
	"hash/maphash"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Filter is the SQL92 expression with which a group subscribes to a topic. It never changes.
type Filter struct {
	Topic, Group string
	Expression   string
	Version      int64 // of the subscription that brought it
	Compiled     *filter.Expr

	born int64 // ms, when it was registered
	dead int64 // ms, when the last subscriber left; 0: there are subscribers

	positions []int32 // its bits in the bit maps beside queues,
	mapSize   int     // which have so many bytes
	from      int64   // physical offset: the bit maps of messages from here on have them, if born is no later
}

// never is the value of Filter.from while a filter is being registered.
const never = math.MaxInt64

// MatchBits reports whether the filter may match a message, according to the bit map in the consume queue extension. The
// bit maps of messages that were stored before the filter was registered say nothing about it.
func (x *Filter) MatchBits(physicalOffset, storeTime int64, bits []byte) bool {
	if len(bits) != x.mapSize || storeTime <= x.born || physicalOffset < x.from {
		return true
	}
	return filter.HasBits(bits, x.positions)
}

// FiltersOptions are the options of Filters. Functions are called at each use.
type FiltersOptions struct {
	FS        vfs.FS // nil: vfs.OS
	Path      string // of consumerFilter.json; its directory exists
	Logger    *slog.Logger
	Compile   func(expression string) (*filter.Expr, error)
	Consumers func(group string) *Consumers // the members now, nil: none
	Keep      func() time.Duration          // how long filters without subscribers are kept (filterDataCleanTimeSpan)
	Bloom     filter.Bloom
	LogEnd    func() int64     // end of what was written to the log
	Now       func() time.Time // nil: time.Now
}

// Filters holds the SQL92 expressions of the subscriptions, compiled once for all pulls. Filters without subscribers are
// kept for some time, also on disk, where a RocketMQ broker finds them (ConsumerFilterManager, config/consumerFilter.json).
//
// Lock order: changing, mu.
type Filters struct {
	o       FiltersOptions
	dirty   atomic.Bool // something is not in the file
	writing vsync.Mutex // held while the file is written

	changing vsync.Mutex // held during a change, also while an expression is compiled
	warned   warnings

	mu      vsync.RWMutex
	byName  map[filterName]*Filter
	byTopic map[string][]*Filter // the same
}

type filterName struct{ topic, group string }

// Get returns the filter of a group on a topic. It is nil if the group subscribes by tags or if its expression does not
// compile.
func (f *Filters) Get(topic, group string) *Filter {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.byName[filterName{topic, group}]
}

// The bit map of a message is computed where the message is dispatched, which all senders wait for. So only cheap
// expressions (filter.Expr.Cost) are evaluated there, and only some of them.
const (
	maxCostForBits   = 32  // of one expression
	maxCostOfMessage = 512 // of all, with one for each, and one more for each 256 bytes of properties
)

// Bits returns the bit map of a message with these properties: which filters on the topic match it, including those of
// groups without members. It uses the memory of dst. It returns nil if the topic has no filters. The bits of filters that
// were not evaluated are set: a pull evaluates them, as without a bit map.
func (f *Filters) Bits(dst []byte, topic string, properties []byte) []byte {
	f.mu.RLock()
	list := f.byTopic[topic]
	f.mu.RUnlock()
	if len(list) == 0 {
		return nil
	}
	size := f.o.Bloom.Bits / 8
	dst = slices.Grow(dst[:0], size)[:size]
	clear(dst)
	left := maxCostOfMessage
	for _, x := range list {
		cost := x.Compiled.Cost()
		if cost > maxCostForBits {
			filter.SetBits(dst, x.positions)
			continue
		}
		if left -= cost + 1 + len(properties)/256; left < 0 {
			for i := range dst {
				dst[i] = 0xFF
			}
			break
		}
		if x.Compiled.Test(properties) == filter.True {
			filter.SetBits(dst, x.positions)
		}
	}
	return dst
}

func (f *Filters) all() map[filterName]*Filter {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return maps.Clone(f.byName)
}

// Follow updates the filters of a group after a change of its subscriptions. With concurrent changes, the last caller sees
// all of them. It blocks only while expressions are compiled.
func (f *Filters) Follow(group string) {
	if c := f.o.Consumers(group); c == nil || !f.lags(c) {
		return
	}
	f.changing.Lock()
	defer f.changing.Unlock()
	if c := f.o.Consumers(group); c != nil {
		for _, s := range c.Subscriptions {
			if !protocol.IsTagExpression(s.ExpressionType) {
				f.follow(group, s)
			}
		}
	}
}

// lags reports whether a subscription of the members is not registered.
func (f *Filters) lags(c *Consumers) bool {
	for _, s := range c.Subscriptions {
		if protocol.IsTagExpression(s.ExpressionType) {
			if err := filter.CheckTags(s.SubString); err != nil {
				f.warn("tag subscription may be a mistake", c.Group, s, err)
			}
			continue
		}
		if x := f.Get(s.Topic, c.Group); !x.is(s) || x.dead != 0 {
			return true
		}
	}
	return false
}

// is reports whether the filter is that of a subscription.
func (f *Filter) is(s *protocol.SubscriptionData) bool {
	return f != nil && f.Version == s.SubVersion && f.Expression == s.SubString
}

// follow registers the filter of a subscription. The caller holds changing.
func (f *Filters) follow(group string, s *protocol.SubscriptionData) {
	name := filterName{s.Topic, group}
	old := f.Get(s.Topic, group)
	if old.is(s) {
		if old.dead != 0 {
			f.put(name, old.unusedSince(0))
		}
		return
	}
	expr, err := f.compile(s)
	if err != nil {
		f.refuse(name, s, err)
		return
	}
	x := f.filter(s.Topic, group, s.SubString, s.SubVersion, expr)
	if old != nil && old.Expression == s.SubString { // a newer version of the same
		x.born, x.from = old.born, old.from
		f.put(name, x)
		return
	}
	x.born, x.from = f.o.Now().UnixMilli(), never
	f.put(name, x)
	known := *x // what is written from here on finds it
	known.from = f.o.LogEnd()
	f.put(name, &known)
	f.o.Logger.Info("consumer filter registered", "group", group, "topic", s.Topic, "expression", expr.String(), "version", s.SubVersion)
	if err := filter.Check(s.SubString); err != nil {
		f.warn("consumer filter may match other messages than intended: check the expression", group, s, err)
	}
}

func (f *Filters) filter(topic, group, expression string, version int64, expr *filter.Expr) *Filter {
	return &Filter{
		Topic: topic, Group: group, Expression: expression, Version: version, Compiled: expr,
		positions: f.o.Bloom.Positions(filter.BloomKey(group, topic)), mapSize: f.o.Bloom.Bits / 8,
	}
}

func (f *Filters) compile(s *protocol.SubscriptionData) (*filter.Expr, error) {
	if s.ExpressionType != protocol.ExpressionSQL92 {
		return nil, fmt.Errorf("unknown type of expression %q", s.ExpressionType)
	}
	return f.o.Compile(s.SubString)
}

// refuse removes the registered filter, because pulls must not use an outdated expression. The caller holds changing.
func (f *Filters) refuse(name filterName, s *protocol.SubscriptionData, err error) {
	if f.Get(name.topic, name.group) != nil {
		f.put(name, nil)
	}
	f.warn("consumer filter does not compile; the group gets no messages of the topic", name.group, s, err)
}

// warn logs a problem of a subscription once per group, topic and expression, because each heartbeat of each member repeats
// it.
func (f *Filters) warn(text, group string, s *protocol.SubscriptionData, err error) {
	if f.warned.first(group, s.Topic, s.ExpressionType, s.SubString) {
		f.o.Logger.Warn(text, "group", group, "topic", s.Topic, "expression", fmt.Sprintf("%.200s", s.SubString), "err", err)
	}
}

// warnings holds hashes of the warnings that were logged.
type warnings struct {
	mu     vsync.Mutex
	seed   maphash.Seed
	logged map[uint64]struct{}
}

// maxWarnings is the maximum number of hashes. When it is reached, all are removed, and each warning may be logged once
// more.
const maxWarnings = 10_000

// first reports whether it is called for the first time with these texts.
func (w *warnings) first(texts ...string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.logged == nil || len(w.logged) >= maxWarnings {
		w.seed, w.logged = maphash.MakeSeed(), map[uint64]struct{}{}
	}
	var h maphash.Hash
	h.SetSeed(w.seed)
	for _, text := range texts {
		_, _ = h.WriteString(text)
		_ = h.WriteByte(0)
	}
	sum := h.Sum64()
	if _, known := w.logged[sum]; known {
		return false
	}
	w.logged[sum] = struct{}{}
	return true
}

// put replaces a filter; nil removes it.
func (f *Filters) put(name filterName, next *Filter) {
	f.mu.Lock()
	f.putLocked(name, next)
	f.mu.Unlock()
	f.dirty.Store(true)
}

func (f *Filters) putLocked(name filterName, next *Filter) {
	list := slices.DeleteFunc(slices.Clone(f.byTopic[name.topic]), func(x *Filter) bool { return x.Group == name.group }) // readers have the old one
	if next == nil {
		delete(f.byName, name)
	} else {
		f.byName[name] = next
		list = append(list, next)
	}
	if len(list) == 0 {
		delete(f.byTopic, name.topic)
	} else {
		f.byTopic[name.topic] = list
	}
}

// sweep records which filters have subscribers, and removes those without subscribers for too long.
func (f *Filters) sweep() {
	now := f.o.Now().UnixMilli()
	f.changing.Lock()
	defer f.changing.Unlock()
	for name, old := range f.all() {
		switch inUse := f.inUse(name); {
		case inUse && old.dead != 0:
			f.put(name, old.unusedSince(0))
		case !inUse && old.dead == 0:
			f.put(name, old.unusedSince(now))
		case !inUse && now-old.dead >= f.o.Keep().Milliseconds():
			f.put(name, nil)
			f.o.Logger.Info("consumer filter without subscribers removed", "group", name.group, "topic", name.topic)
		}
	}
}

func (f *Filters) inUse(name filterName) bool {
	c := f.o.Consumers(name.group)
	if c == nil {
		return false
	}
	s := c.Subscriptions[name.topic]
	return s != nil && !protocol.IsTagExpression(s.ExpressionType)
}

// unusedSince returns the filter with another time at which the last subscriber left; 0 means that there are subscribers.
func (f *Filter) unusedSince(ms int64) *Filter {
	d := *f
	d.dead = ms
	if ms != 0 {
		d.dead = max(ms, f.born)
	}
	return &d
}
