// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespaceusage

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/consume/newqueue"
	"github.com/goddard-mq/goddard/internal/broker/table/namespacelimit"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// WarningPercent is the part of its limit from which a namespace is reported.
	WarningPercent = 80
	// MaxAge is how old the measurements of a round may be, and the usual time between two rounds.
	MaxAge = 5 * time.Second
	// refusingPause is the time between two rounds while a namespace is refused.
	refusingPause = time.Second
	// groupsPerPause is the number of broker groups for which the pauses are repeated once more, because each master asks all.
	groupsPerPause = 16
	// removalTime is the time that a purge or deletion has for reaching the other broker groups.
	removalTime = time.Second
	peerTimeout = 2 * time.Second
	maxCalls    = 16
)

// Budget applies the limits on stored bytes at one master. Its methods may be called concurrently.
type Budget struct {
	Meter  *Meter
	Limits *namespacelimit.Limiter
	Peers  newqueue.Peers

	// large has the stored bytes of the namespaces that have reached WarningPercent. It is nil if there are none.
	large vsync.Pointer[map[string]Level]

	mu      sync.Mutex           // is held while large is replaced, and guards removed
	removed map[string]time.Time // has the times of the latest removals, by namespace
}

// Level compares what a namespace stores in the whole cluster with its limit.
type Level struct{ Stored, Limit int64 }

// Full reports whether the sends of the namespace are refused.
func (l Level) Full() bool { return l.Limit > 0 && l.Stored >= l.Limit }

// Large reports whether the namespace has reached WarningPercent of its limit.
func (l Level) Large() bool {
	return l.Limit > 0 && 100*float64(l.Stored) >= WarningPercent*float64(l.Limit)
}

// Large returns the namespaces with topics at this master for which Level.Large is true. The caller must not modify the map.
func (b *Budget) Large() map[string]Level {
	if large := b.large.Load(); large != nil {
		return *large
	}
	return nil
}

// Refusal returns a *protocol.Error if the namespace of a topic is full. It does not block.
func (b *Budget) Refusal(topic string) error {
	large := b.Large()
	if large == nil {
		return nil
	}
	name := namespace.OfName(topic)
	level := large[name]
	if !level.Full() {
		return nil
	}
	level.Limit = b.Limits.MaxStored(name) // A higher limit does not wait for the next round.
	if !level.Full() {
		return nil
	}
	return protocol.Errorf(protocol.IllegalOperation,
		"namespace %s %s: it stores %s, and the limit is %s. Purge or delete a topic, or ask an administrator to run "+
			"'goddard namespace limit %[1]s --stored-bytes SIZE'",
		name, protocol.ErrNamespaceFull, textvalue.FormatBytes(level.Stored), textvalue.FormatBytes(level.Limit))
}

// Removed is called after topics were purged or deleted. Their namespaces are not refused until they are measured again.
func (b *Budget) Removed(topics ...string) {
	b.Meter.Invalidate()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.removed == nil {
		b.removed = map[string]time.Time{}
	}
	maps.DeleteFunc(b.removed, func(_ string, at time.Time) bool { return time.Since(at) > time.Minute })
	for _, topic := range topics {
		if !protocol.IsLMQ(topic) { // Its messages stay in their parent topic.
			b.removed[namespace.OfName(topic)] = time.Now()
		}
	}
	b.publishLocked(maps.Clone(b.Large()), time.Now())
}

// publishLocked replaces large with the result of a round that began at some time. It leaves out the namespaces whose figure
// may include removed messages.
func (b *Budget) publishLocked(levels map[string]Level, began time.Time) {
	maps.DeleteFunc(levels, func(name string, l Level) bool { return !l.Large() || began.Before(b.removed[name].Add(removalTime)) })
	if len(levels) == 0 {
		b.large.Store(nil)
		return
	}
	b.large.Store(&levels)
}

// Run adds up the stored bytes at intervals while there is a limit, until ctx ends.
func (b *Budget) Run(ctx context.Context) error {
	defer b.large.Store(nil)
	limits := b.Limits.Store.Watch(metadata.NamespaceLimits)
	defer limits.Close()
	for {
		limits.Take()
		var next <-chan time.Time
		pauses := time.Duration(1)
		if b.Limits.LimitsStored() {
			full, groups := b.round(ctx)
			pauses += time.Duration(groups / groupsPerPause)
			pause := MaxAge
			if full {
				pause = refusingPause
			}
			next = time.After(pauses * pause)
		} else {
			b.large.Store(nil)
		}
		if !sleep.For(ctx, pauses*refusingPause) { // Each new topic changes the entry with the limits.
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-limits.C:
		case <-next:
		}
	}
}

// round measures the limited namespaces that have topics here. It returns whether one is full, and the number of other
// broker groups that it has asked.
func (b *Budget) round(ctx context.Context) (full bool, groups int) {
	began := time.Now()
	levels := map[string]Level{}
	for name, own := range b.Meter.Measure(MaxAge).Namespaces {
		if limit := b.Limits.MaxStored(name); limit > 0 {
			levels[name] = Level{own.StoredBytes, limit}
		}
	}
	var others []protocol.Usages
	if len(levels) > 0 {
		others = b.askOthers(ctx)
	}
	for name, level := range levels {
		for _, other := range others {
			level.Stored += other.Namespaces[name].StoredBytes
		}
		levels[name] = level
		full = full || level.Full()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.publishLocked(levels, began)
	return full, len(others)
}

// askOthers returns the usage at the other masters. That of a master that does not answer is empty.
func (b *Budget) askOthers(ctx context.Context) []protocol.Usages {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	masters, _ := b.Peers.Masters(ctx) // Without a name server, no other master is known.
	maps.DeleteFunc(masters, func(group, addr string) bool { return group == b.Peers.Broker || addr == "" })
	answers := make([]protocol.Usages, len(masters))
	parallel.Each(maxCalls, slices.Collect(maps.Values(masters)), func(i int, addr string) {
		h := header.Of(&protocol.UsageHeader{MaxAgeMs: MaxAge.Milliseconds()})
		resp, err := response.Check(b.Peers.Client.Call(ctx, addr, &remoting.Command{Code: protocol.GetNamespaceUsage, Header: h}))
		var answer protocol.Usages
		if err == nil && javajson.Unmarshal(resp.Body, &answer) == nil {
			answers[i] = answer
		}
	})
	return answers
}
