// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Filter selects the messages of a read. It may be copied. A pointer to it is the filter of a store.ReadRequest, which needs
// none if MatchesAll is true.
type Filter struct {
	filter.Filter
	group, topic string         // set if there is an expression
	origins      *group.Filters // if set, a retried message is matched with the expression for the topic it was first sent to
	faults       *filterFaults  // counts the messages that the expression cannot be evaluated on; may be nil
	registered   *group.Filter  // set if the expression is from the heartbeats of the group
	unknown      bool           // all messages match, because the broker lacks the client's current subscription
}

var _ store.ExtFilter = (*Filter)(nil)

// MatchExt reports whether a message may match, by its entry in ConsumeQueueExt (store.ExtFilter).
func (f *Filter) MatchExt(physicalOffset int64, x *store.ExtUnit) bool {
	return f.registered == nil || f.origins != nil || f.registered.MatchBits(physicalOffset, x.StoreTimestamp, x.Bits)
}

// MatchProperties reports whether a message matches the expression (store.Filter).
func (f *Filter) MatchProperties(properties []byte) bool {
	expr := f.Expr()
	if f.origins != nil {
		topic, _ := message.FindProperty(properties, message.PropRetryTopic)
		origin := f.origins.Get(string(topic), protocol.GroupOfRetryTopic(f.topic))
		if origin == nil {
			return true
		}
		expr = origin.Compiled
	}
	if expr == nil {
		return true
	}
	result := expr.Test(properties)
	if result == filter.Failed && f.faults != nil {
		f.faults.add(f, expr, properties)
	}
	return result == filter.True
}

// tagFilter returns the filter for a subscription by tags.
func tagFilter(sub *protocol.SubscriptionData) Filter {
	if sub.SubString == protocol.SubscribeAll || sub.ClassFilterMode {
		return Filter{Filter: filter.All()}
	}
	return Filter{Filter: filter.Tags(sub.CodeSet)}
}

// FilterDeps holds the dependencies of Filters. All are required.
type FilterDeps struct {
	Settings    func() *Settings
	Registered  *group.Filters // expressions from heartbeats
	Expressions *filter.Cache
	Logger      *slog.Logger
	Fault       func() // called for each message that an expression cannot be evaluated on
}

// Filters builds filters from subscriptions. Its methods may be called concurrently.
type Filters struct {
	d      FilterDeps
	faults filterFaults
}

// NewFilters returns Filters with the given dependencies.
func NewFilters(d FilterDeps) *Filters {
	return &Filters{d: d, faults: filterFaults{log: d.Logger, count: d.Fault}}
}

// Parse returns the filter with which a group reads a topic, for an expression in a request. kind is TAG, which may be left out, or SQL92.
// The filter keeps nothing of expression.
func (b *Filters) Parse(group, topic string, kind, expression []byte) (Filter, *protocol.Error) {
	if len(kind) != 0 && string(kind) != protocol.ExpressionTag {
		if !b.d.Settings().FilterProperties || string(kind) != protocol.ExpressionSQL92 {
			return Filter{}, RefuseExpression(string(kind))
		}
		expr, err := b.d.Expressions.CompileBytes(expression)
		if err != nil {
			return Filter{}, protocol.Errorf(protocol.SubscriptionParseFailed, "parse the consumer's subscription failed: %v", err)
		}
		return b.sqlFilter(group, topic, expr), nil
	}
	if len(expression) == 0 || string(expression) == protocol.SubscribeAll {
		return Filter{Filter: filter.All()}, nil
	}
	sub, err := protocol.ParseTagExpression(topic, string(expression))
	if err != nil {
		return Filter{}, protocol.Errorf(protocol.SubscriptionParseFailed, "parse the consumer's subscription failed")
	}
	return tagFilter(sub), nil
}

// ForStore is like Parse, but returns the filter of a store.ReadRequest, which is nil if all messages match.
func (b *Filters) ForStore(group, topic, kind, expression string) (store.Filter, error) {
	f, err := b.Parse(group, topic, []byte(kind), []byte(expression))
	if err != nil {
		return nil, err
	}
	if f.MatchesAll() {
		return nil, nil
	}
	return &f, nil
}

// Subscribed returns the filter for a subscription that a group has sent in its heartbeats. version is the oldest version of an SQL92
// expression that the client accepts.
func (b *Filters) Subscribed(group, topic string, sub *protocol.SubscriptionData, version int64) (Filter, *protocol.Error) {
	if protocol.IsTagExpression(sub.ExpressionType) {
		return tagFilter(sub), nil
	}
	registered := b.d.Registered.Get(topic, group)
	switch {
	case registered == nil:
		return Filter{}, protocol.Errorf(protocol.FilterDataNotExist, "The broker's consumer filter data is not exist!Your expression may be wrong!")
	case registered.Version < version:
		return Filter{}, protocol.Errorf(protocol.FilterDataNotLatest, "the consumer's consumer filter data not latest")
	case !b.d.Settings().FilterProperties:
		return Filter{}, RefuseExpression(sub.ExpressionType)
	}
	f := b.sqlFilter(group, topic, registered.Compiled)
	f.registered = registered
	return f, nil
}

// Check returns why pulls and pops refuse the SQL92 filter of a subscription, with the remedy. It returns nil for a
// valid filter, and for other kinds of filters.
func (b *Filters) Check(sub *protocol.SubscriptionData) error {
	if sub.ExpressionType != protocol.ExpressionSQL92 {
		return nil
	}
	if !b.d.Settings().FilterProperties {
		return errors.New("SQL92 filters are off: run 'goddard config set enablePropertyFilter=true'")
	}
	if _, err := b.d.Expressions.Compile(sub.SubString); err != nil {
		return fmt.Errorf("correct the SQL92 filter: %w", err)
	}
	return nil
}

// RefuseExpression returns the error for a kind of expression that the broker does not accept.
func RefuseExpression(kind string) *protocol.Error {
	return protocol.Errorf(protocol.SystemError, "%s message by %s", protocol.ErrNoPropertyFilter, kind)
}

// sqlFilter returns the filter for an SQL92 expression.
func (b *Filters) sqlFilter(group, topic string, expr *filter.Expr) Filter {
	f := Filter{Filter: filter.SQL(expr), group: group, topic: topic, faults: &b.faults}
	if b.d.Settings().FilterRetry && protocol.IsRetryTopic(topic) {
		f.origins = b.d.Registered
	}
	return f
}

// MaxFastCost is the highest cost (filter.Expr.Cost) of an expression that is evaluated on the goroutines that all pulls share.
// Expressions written by people rarely cost more.
const MaxFastCost = 32

// Slow reports whether a read with the filter may take so long that other pulls must not wait for it.
func (f *Filter) Slow() bool {
	return f.origins != nil || f.NeedsProperties() && f.Expr().Cost() > MaxFastCost
}

// filterFaultInterval is the least time between two log lines about messages that an expression cannot be evaluated on.
const filterFaultInterval = time.Minute

// filterFaults counts and logs the messages that an expression cannot be evaluated on. They reach no consumer of the group.
type filterFaults struct {
	log   *slog.Logger
	count func()
	last  atomic.Int64 // time of the last line, ns since 1970
}

// add counts a message, and logs the reason if the last line is old enough.
func (t *filterFaults) add(f *Filter, expr *filter.Expr, properties []byte) {
	t.count()
	now, last := time.Now().UnixNano(), t.last.Load()
	if time.Duration(now-last).Abs() < filterFaultInterval || !t.last.CompareAndSwap(last, now) {
		return
	}
	if _, err := expr.Explain(properties); err != nil {
		t.log.Warn("message not delivered: the filter of the group cannot be evaluated on its properties",
			"group", f.group, "topic", f.topic, "expression", expr.String(), "err", err)
	}
}
