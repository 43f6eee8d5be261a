// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package split

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"slices"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Rule says which messages a consumer lane takes.
type Rule struct {
	Filter  string `json:"filter,omitempty"`  // an SQL92 expression
	Percent int    `json:"percent,omitempty"` // applies if Filter is ""
	// ByQueue is true if Percent divides the messages without a sharding key by their queue, and not by their id. The
	// queue is the unit of order for such messages.
	ByQueue bool `json:"byQueue,omitempty"`
}

// TakesNothing reports whether the rule is a share of 0 percent.
func (r Rule) TakesNothing() bool { return r.Filter == "" && r.Percent == 0 }

// Period is a range of the log in which a consumer lane has one rule.
type Period struct {
	Rule Rule `json:"rule"`
	// Rank orders the lanes of a group by their age. If several periods match a message, the lowest Rank wins.
	Rank int64 `json:"rank"`
	// From is the physical offset at which the period begins, and To is the offset at which it ends. If Open is true,
	// the period has not ended, and To has no meaning.
	From int64 `json:"from"`
	To   int64 `json:"to,omitempty"`
	Open bool  `json:"open,omitempty"`
	// If Limited is true, the period applies only to Topics, which is sorted. In a period that has ended, these are
	// the topics that the lane or the base has read. An open period is limited after a fallback, to the topics that
	// only the lane reads.
	Limited bool     `json:"limited,omitempty"`
	Topics  []string `json:"topics,omitempty"`
	// Except has the topics to which the period does not apply, because only the base reads them. It is sorted.
	Except []string `json:"except,omitempty"`
	// Buckets has the buckets that a lane with Lane.Exact takes, in the order in which it got them.
	Buckets []int `json:"buckets,omitempty"`
}

// Buckets is the number of equal parts into which shares divide the messages.
const Buckets = 100

// AppliesTo reports whether the period divides the messages of a topic.
func (p *Period) AppliesTo(topic string) bool {
	_, listed := slices.BinarySearch(p.Topics, topic)
	_, excepted := slices.BinarySearch(p.Except, topic)
	return (listed || !p.Limited) && !excepted
}

// Lane is a consumer lane with its history.
type Lane struct {
	Name    string   `json:"lane"`
	Periods []Period `json:"periods,omitempty"` // in the order of the log
	// Floor is the physical offset below which the lane gets no message and no retry. Those that it had not finished
	// were returned to the base.
	Floor int64 `json:"floor"`
	// Hold, if not 0, is the physical offset of a cut-over in an orderly group. No group reads a queue from there on
	// until all groups have finished the earlier messages of that queue.
	Hold int64 `json:"hold,omitempty"`
	// NextHold, if not 0, is the Hold of a rollback that came while the lane still had a Hold.
	NextHold int64 `json:"nextHold,omitempty"`
	// Retired is true if the lane is deleted and has returned all messages. Its periods remain, so that a base with lag
	// does not get the messages that the lane has handled. Its name may belong to a new group.
	Retired bool `json:"retired,omitempty"`
	// Keeps is true if the lane is inactive, and has messages that it cannot hand back. Package canary stores it
	// outside this type.
	Keeps bool `json:"-"`
	// Exact is true if the lane's share is a set of the buckets that all lanes of the family have in common. Otherwise
	// each lane has its own hash, and takes its share of what older lanes have left.
	Exact bool `json:"exact,omitempty"`
	// Reassigned has the parts of queues in which the lane's messages belong to the base after all.
	Reassigned Reassigned `json:"ceded,omitempty"`
	// Folds says which queues count as their ancestors in a Rule with ByQueue. It needs data format 11.
	Folds Folds `json:"folds,omitempty"`
}

// Current returns the open period of the lane, or nil.
func (l *Lane) Current() *Period {
	if n := len(l.Periods); n > 0 && l.Periods[n-1].Open {
		return &l.Periods[n-1]
	}
	return nil
}

// Active reports whether the lane has started, and has neither fallen back nor stopped after its deletion.
func (l *Lane) Active() bool {
	p := l.Current()
	return p != nil && !p.Limited
}

// Leaves reports whether an active lane leaves a topic to its base. That includes the lane's POP retries of the topic.
func (l *Lane) Leaves(topic string) bool {
	p := l.Current()
	if p == nil || len(p.Except) == 0 {
		return false
	}
	origin, _ := protocol.SplitPopRetryTopic(l.Name, topic)
	return slices.Contains(p.Except, origin)
}

// Family is a consumer group with its consumer lanes. It is never modified.
type Family struct {
	Base string
	// Lanes has the lanes that are not retired, by name.
	Lanes map[string]*Lane
	// Hold is the lowest Hold of the lanes, or 0 if no lane has a Hold.
	Hold int64

	nextHold int64   // the second lowest Hold or NextHold of the lanes, or 0
	claims   []claim // sorted by Rank
}

// claim is a period in the form in which messages are compared with it.
type claim struct {
	Period
	lane *Lane
	expr *filter.Expr // nil if the rule has no valid filter
	salt string       // is hashed with each message
}

// NewFamily returns the family of a base group. A filter that does not compile matches no message.
func NewFamily(base string, lanes []*Lane, compile func(string) (*filter.Expr, error)) *Family {
	f := &Family{Base: base, Lanes: map[string]*Lane{}}
	var holds []int64
	for _, l := range lanes {
		if !l.Retired {
			f.Lanes[l.Name] = l
		}
		holds = append(holds, l.Hold, l.NextHold)
		for _, p := range l.Periods {
			c := claim{Period: p, lane: l, salt: l.Name}
			if l.Exact {
				c.salt = base
			}
			if p.Rule.Filter != "" {
				c.expr, _ = compile(p.Rule.Filter)
			}
			f.claims = append(f.claims, c)
		}
	}
	holds = slices.DeleteFunc(holds, func(hold int64) bool { return hold == 0 })
	slices.Sort(holds)
	holds = append(slices.Compact(holds), 0, 0)
	f.Hold = holds[0]
	f.nextHold = holds[1]
	slices.SortStableFunc(f.claims, func(a, b claim) int { return cmp.Compare(a.Rank, b.Rank) })
	return f
}

// Periods returns the number of periods of all lanes.
func (f *Family) Periods() int { return len(f.claims) }

// Position returns the place of a record in the order of the log. Messages that a tier has imported from another store
// have no such place, and count as older than all others.
func Position(r *message.Record) int64 {
	if r.PhysicalOffset >= store.BeyondLog {
		return 0
	}
	return r.PhysicalOffset
}

// Divides reports whether lanes take messages from a topic. Light queues belong to the base, because one record can be
// in several of them. Retries and dead letters belong to the group that has made them.
func Divides(topic string) bool {
	return !protocol.IsRetryTopic(topic) && !protocol.IsDeadLetterTopic(topic) && !protocol.IsLMQ(topic)
}

// Owner returns the lane that has taken a message of a topic that lanes divide, or nil if the message belongs to the
// base. A batch that is stored as one record belongs to the base, because it can be neither divided nor returned.
func (f *Family) Owner(r *message.Record) *Lane {
	if r.SysFlag&message.FlagInnerBatch != 0 {
		return nil
	}
	position := Position(r)
	for i := range f.claims {
		c := &f.claims[i]
		if position >= c.From && (c.Open || position < c.To) && c.matches(r) {
			if c.lane.Reassigned.has(r) {
				return nil
			}
			return c.lane
		}
	}
	return nil
}

func (c *claim) matches(r *message.Record) bool {
	switch {
	case (c.Limited || len(c.Except) > 0) && !c.AppliesTo(string(r.Topic)):
		return false
	case c.Rule.Filter != "":
		return c.expr != nil && c.expr.Match(r.Properties)
	case c.lane.Exact:
		return slices.Contains(c.Buckets, c.bucket(r))
	}
	return c.bucket(r) < c.Rule.Percent
}

// bucket returns a number from 0 to 99 for a message. Stored rules depend on the result, so it must never change.
func (c *claim) bucket(r *message.Record) int {
	var number [8]byte
	h := fnv.New64a()
	h.Write([]byte(c.salt))
	key, _ := message.FindProperty(r.Properties, message.PropShardingKey)
	if len(key) == 0 {
		key, _ = message.FindProperty(r.Properties, "SHARDING_KEY") // of rocketmq-client-go
	}
	id, _ := message.FindProperty(r.Properties, message.PropUniqueKey)
	switch {
	case len(key) > 0:
		h.Write(key)
	case c.Rule.ByQueue:
		h.Write(r.Topic)
		h.Write(binary.BigEndian.AppendUint32(number[:0], uint32(c.lane.Folds.queueOf(r))))
	case len(id) > 0:
		h.Write(id)
	default:
		h.Write(binary.BigEndian.AppendUint64(number[:0], uint64(r.PhysicalOffset)))
	}
	// FNV spreads similar keys badly. The multiplication moves all of its bits into the upper half.
	sum := h.Sum64()
	return int((sum ^ sum>>32) * 0x9e3779b97f4a7c15 >> 32 % Buckets)
}

// Gets reports whether a group may get a record that it has read from a topic. lane is nil for the base.
func (f *Family) Gets(lane *Lane, topic string, r *message.Record) bool {
	switch {
	case lane != nil && Position(r) < lane.Floor:
		return false
	case Divides(topic):
		return f.Owner(r) == lane
	}
	return lane == nil || !protocol.IsLMQ(topic)
}

// Families holds all families of a broker. It is never modified.
type Families struct {
	ByBase map[string]*Family
	ByLane map[string]*Family // by the names of the lanes that are not retired
}

// Of returns the family of a group, or nil. lane is nil if the group is the base.
func (all *Families) Of(group string) (f *Family, lane *Lane) {
	if f = all.ByLane[group]; f != nil {
		return f, f.Lanes[group]
	}
	return all.ByBase[group], nil
}
