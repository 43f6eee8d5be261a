// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/observe/lagtrend"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Source calls f for each group that has members, one at a time. f does not retain the group.
type Source func(f func(*Group))

// Config configures a Checker.
type Config struct {
	Now    func() time.Time // the clock of Queue.PulledAt; nil: time.Now
	Logger *slog.Logger
	Groups Source
	Limits func() Limits // read before each check
	// Heads and InParent are the methods of pop.Service and groupview.View. If Heads is nil, no blocking messages are found.
	Heads    func(minAge time.Duration) []pop.Head
	InParent func(groupview.Place) (groupview.Place, bool)
	// MayHave is Tables.MayHave. It is needed with Heads.
	MayHave func(h *pop.Head, popsAfter time.Time) bool
	// Members, if set, is groupview.View.MemberTotals.
	Members func(group, topic string) []groupview.MemberTotal
	// Totals is groupview.View.Totals. It is called for the topics in Group.Consumes.
	Totals func(group, topic string) (consumed, lag int64)
	// Lanes, if set, returns the faults of consumer lanes, which need not have members.
	Lanes func() []protocol.GroupFault
	// Hidden, if set, is HiddenQueues.Faults.
	Hidden func() []protocol.GroupFault
	// Missing, if set, is Tables.MissingGroups.
	Missing func() []protocol.GroupFault
	// WriteOnly, if set, is Tables.WriteOnlyTopics.
	WriteOnly func() []protocol.GroupFault
	// Holds, if set, returns the faults of groups whose unread messages fill the disk.
	Holds func() []protocol.GroupFault
}

// Limits are the check interval and the time after which a lack of progress is a fault.
type Limits struct {
	Every      time.Duration // between checks; 0: never
	Unconsumed time.Duration // without progress in a queue that no member pulls
	Stuck      time.Duration // without progress in a queue that a member pulls
	Behind     time.Duration // for which a lag must grow; 0: a growing lag is no fault
}

// DefaultLimits report a lack of progress within 45 s: up to one interval passes until a check finds the message, and the times are
// compared at each check.
var DefaultLimits = Limits{
	Every:      10 * time.Second,
	Unconsumed: 30 * time.Second,
	Stuck:      30 * time.Second,
	Behind:     lagtrend.DefaultWindow,
}

// Checker checks consumer groups at regular intervals. It is safe for concurrent use.
type Checker struct {
	cfg Config

	mu        vsync.Mutex
	checkedAt time.Time
	faults    map[key]*protocol.GroupFault
	counts    map[string]int // by kind
	// work and suspected are those of the last pass. They change only while checking is held, too.
	work      []protocol.GroupWork
	suspected []protocol.GroupFault

	checking vsync.Mutex           // held during a check; locked before mu. Guards the fields below
	waits    []protocol.ParentWait // is pass.parentWaits of the last check
	round    uint64                // number of the current check
	previous time.Time             // is the time of the last complete check
	groups   map[string]*groupState
	heads    map[headKey]time.Time // since when each has locked its queue or key
}

// key identifies a fault. A fault whose queues or number of messages change stays the same fault.
type key struct{ kind, group, topic, client string }

// groupState is the state of a group between two checks.
type groupState struct {
	round      uint64                     // of the last check that saw the group
	mismatched bool                       // the last check found different subscriptions
	topics     map[string]*topicState     // with waiting messages
	trends     map[string]*lagtrend.Trend // by topic
	work       map[string]*work           // by popped topic
	members    map[memberKey]memberState  // of a broadcasting group, with waiting messages
	neglects   map[string]*neglect        // by topic with queues that no member may have chosen
	roster     *roster                    // nil unless the members connect to each broker themselves
}

type topicState struct {
	round  uint64
	queues []queueState
}

// queueState is the committed offset of a queue with waiting messages and the time, in ns, since when it has not changed.
type queueState struct {
	committed, since int64
}

// New returns a Checker. Nothing is checked before Run or Check.
func New(cfg Config) *Checker {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &Checker{cfg: cfg, faults: map[key]*protocol.GroupFault{}, counts: map[string]int{}, groups: map[string]*groupState{}}
}

// disabledInterval is how often a disabled checker reads its limits again.
const disabledInterval = time.Second

// Run checks all groups at the configured interval until ctx ends.
func (c *Checker) Run(ctx context.Context) error {
	interval := func() time.Duration {
		if every := c.cfg.Limits().Every; every > 0 {
			return every
		}
		return disabledInterval
	}
	for sleep.Interval(ctx, interval) {
		c.Check(c.cfg.Now())
	}
	return nil
}

// Check checks all groups once. If the check is disabled it clears the faults.
func (c *Checker) Check(now time.Time) {
	c.checking.Lock()
	defer c.checking.Unlock()
	limits := c.cfg.Limits()
	p := &pass{Checker: c, limits: limits, now: now, found: map[key]*protocol.GroupFault{}}
	c.round++
	if limits.Every > 0 {
		p.checkHeads()
		c.cfg.Groups(p.checkGroup)
		p.addFrom(c.cfg.Lanes)
		p.addFrom(c.cfg.Hidden)
		p.addFrom(c.cfg.Missing)
		p.addFrom(c.cfg.WriteOnly)
		p.addFrom(c.cfg.Holds)
	} else {
		p.now, c.heads = time.Time{}, nil
	}
	maps.DeleteFunc(c.groups, func(_ string, s *groupState) bool { return s.round != c.round })
	c.waits = p.parentWaits
	c.previous = now
	c.publish(p)
}

// publish replaces the known faults by those that a pass found, and logs the differences.
func (c *Checker) publish(p *pass) {
	counts := map[string]int{}
	var appeared, resolved []*protocol.GroupFault
	c.mu.Lock()
	for k, f := range p.found {
		counts[k.kind]++
		if c.faults[k] == nil {
			appeared = append(appeared, f)
		}
	}
	for k, f := range c.faults {
		if p.found[k] == nil {
			resolved = append(resolved, f)
		}
	}
	c.checkedAt, c.faults, c.counts = p.now, p.found, counts
	c.work = p.work
	c.suspected = p.suspected
	c.mu.Unlock()
	c.log(appeared, resolved)
}

// maxLogged limits the log lines of one check: a slow disk or network can cause the same fault in thousands of groups.
const maxLogged = 20

func (c *Checker) log(appeared, resolved []*protocol.GroupFault) {
	log := c.cfg.Logger
	slices.SortFunc(appeared, compare)
	slices.SortFunc(resolved, compare)
	for _, f := range appeared[:min(len(appeared), maxLogged)] {
		log.Warn("consumer group: "+f.Text, "kind", f.Kind, "group", f.Group, "topic", f.Topic, "queues", f.Queues, "client", f.Clients)
	}
	for _, f := range resolved[:min(len(resolved), maxLogged)] {
		log.Info("consumer group: fault resolved", "kind", f.Kind, "group", f.Group, "topic", f.Topic, "client", f.Clients)
	}
	if n := max(len(appeared)-maxLogged, 0) + max(len(resolved)-maxLogged, 0); n > 0 {
		log.Warn("consumer groups: more faults appeared or were resolved than are logged; run goddard group check", "more", n)
	}
}

func compare(a, b *protocol.GroupFault) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Rank(), b.Rank()), cmp.Compare(a.Topic, b.Topic), slices.Compare(a.Clients, b.Clients))
}

// Count returns the number of faults of a kind that the last check found.
func (c *Checker) Count(kind string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.counts[kind]
}

// MaxShown is the maximum number of faults that Faults returns.
const MaxShown = 1000

// maxWorkShown limits protocol.GroupCheck.Work, so that the response fits into a frame also with the longest names.
const maxWorkShown = 20_000

// Faults returns what the last check found in one group or, if group is "", in all groups.
func (c *Checker) Faults(group string) protocol.GroupCheck {
	result := protocol.GroupCheck{Groups: []string{}, Faults: []protocol.GroupFault{}}
	c.checking.Lock()
	defer c.checking.Unlock()
	if group == "" {
		result.Groups = slices.AppendSeq(result.Groups, maps.Keys(c.groups))
		slices.Sort(result.Groups)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.checkedAt.IsZero() {
		result.CheckedAt = c.checkedAt.UnixMilli()
	}
	for _, f := range slices.SortedFunc(maps.Values(c.faults), compare) {
		switch {
		case group != "" && f.Group != group:
		case len(result.Faults) == MaxShown:
			result.More++
		default:
			result.Faults = append(result.Faults, withChildren(*f, c.waits))
		}
	}
	for _, w := range c.waits {
		if (group == "" || w.Group == group) && len(result.ParentWaits) < MaxShown {
			result.ParentWaits = append(result.ParentWaits, w)
		}
	}
	for _, w := range c.work {
		if (group == "" || w.Group == group) && len(result.Work) < maxWorkShown {
			result.Work = append(result.Work, w)
		}
	}
	for _, f := range c.suspected {
		if (group == "" || f.Group == group) && len(result.Suspected) < MaxShown {
			result.Suspected = append(result.Suspected, withChildren(f, c.waits))
		}
	}
	return result
}
