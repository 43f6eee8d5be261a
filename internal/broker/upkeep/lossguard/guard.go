// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Guard.
type Deps struct {
	Logger  *slog.Logger
	Broker  string // the name of this broker group
	Store   *store.Store
	Offsets *offset.Table
	Topics  *topic.Table
	Groups  *group.Table
	Peers   Peers
	// Segments is nil if messages never move to segments.
	Segments Segments
	// Refuses returns Config.Refuse.
	Refuses func() bool
	// Limits returns the limits that are in force.
	Limits func() Limits
	// Preview returns the limits that this broker would have after a change of its settings. It skips invalid values.
	Preview func(set map[string]string, unset []string) (Limits, error)
	// Unread returns the messages of a topic that each group still needs, including dead letters that were not resent.
	Unread func(*topic.Config) map[string]readers.Spans
	// OtherGroups returns how many messages in [from, end) of a queue belong to other lanes than a group, or to its base.
	OtherGroups func(group, topic string, id int32, from, end int64) int64
	// UnreadOfExpired returns the number of messages that wait for the members of a group which have been away for a time.
	UnreadOfExpired func(group string, away time.Duration) int64
	// Undecided returns the number of pending transactions that began before a time in Unix milliseconds.
	Undecided func(beforeMs int64) int64
	// ReadInOrder reports whether a group reads a topic in order, as far as this broker knows.
	ReadInOrder func(topic string) bool
	// AllowGrowth returns an error if a topic cannot get protocol.AttrGrowth yet. It may block.
	AllowGrowth func(topic string) error
	// Writable reports whether the settings of this broker let producers write to it.
	Writable func() bool
}

// Guard refuses lossy changes. All methods may be called concurrently.
type Guard struct {
	d Deps
	// routeTimedOut is when a route has last taken too long, or nil.
	routeTimedOut atomic.Pointer[time.Time]
}

// New returns a Guard.
func New(d Deps) *Guard { return &Guard{d: d} }

// Request is a change that somebody asks for.
type Request struct {
	protocol.ProposedChange
	Consent protocol.Consent
	// Unsets has the keys in a request to unset settings, also those that get a shared value.
	Unsets []string
	// Command is the command that repeats the request, without the flag --force. If it is "", it follows from the change.
	Command string
	// Settle is the protocol.GrowthStep.Settle of the growths that the request begins. 0 selects the default.
	Settle time.Duration

	// Undone says for each limit that the request raises why the next start would lower it again.
	Undone []string

	growing []string // is set by Guard.CheckOrder
}

// Verdict is the result of a check that has passed.
type Verdict struct {
	g     *Guard
	costs *protocol.Assessment
}

// Check checks a request that only this broker executes. A refusal has the cause protocol.ErrWouldLose.
func (g *Guard) Check(r *Request) (Verdict, error) {
	costs, err := g.Assess(&r.ProposedChange)
	if err != nil {
		return Verdict{}, err
	}
	return g.judge(r, costs, nil, g.d.Broker)
}

// CheckGroups is like Check, for a request that is decided for some broker groups, or for all of them. If a limit may be
// lowered at a group whose master does not answer, the request counts as lossy.
func (g *Guard) CheckGroups(ctx context.Context, r *Request, groups []string, all bool) (Verdict, error) {
	costs, unknown, err := g.assessGroups(ctx, &r.ProposedChange, groups, all)
	if err != nil {
		return Verdict{}, err
	}
	only := ""
	if !all && len(groups) == 1 && len(g.d.Peers.Metadata.BrokerGroups()) > 1 {
		only = groups[0]
	}
	return g.judge(r, costs, unknown, only)
}

// judge refuses a request or lets it pass. unknown says for each silent broker group why it was not assessed. only is
// the broker group that the request is limited to, or "".
func (g *Guard) judge(r *Request, costs *protocol.Assessment, unknown []string, only string) (Verdict, error) {
	needed := costs.Harms()
	if len(unknown) > 0 {
		needed |= protocol.ConsentUncounted
	}
	if len(r.Undone) > 0 {
		needed |= protocol.ConsentLoss
	}
	if !costs.Guarded || r.Consent.Covers(needed) {
		return Verdict{g, costs}, nil
	}
	reasons := slices.Concat(unknown, r.Undone)
	if text := costText(costs); text != "" {
		reasons = slices.Insert(reasons, 0, text)
	}
	return Verdict{}, protocol.Errorf(protocol.SystemError, "%s: %s. To make it anyway, run '%s --force'",
		protocol.ErrWouldLose, strings.Join(reasons, "; "), g.command(r, costs, only))
}

// Done must be called when the change has been made. It logs a warning if the change has lowered a limit.
func (v Verdict) Done() {
	switch log := v.g.d.Logger; {
	case v.costs.Loses():
		log.Warn("a limit was lowered, which removes unread messages",
			"limits", loweredText(v.costs.Lowered), "loss", lossText(v.costs), events.Deletion.Attr())
	case len(v.costs.TooLow()) > 0:
		log.Warn("a limit was lowered so far that it will remove unread messages", "limits", floorText(v.costs.TooLow()))
	case len(v.costs.Lowered) > 0:
		log.Warn("a limit was lowered; no unread message is beyond it now", "limits", loweredText(v.costs.Lowered))
	}
}

// command returns the command that repeats the lossy part of a request. only is as in judge.
func (g *Guard) command(r *Request, costs *protocol.Assessment, only string) string {
	if r.Command != "" {
		return r.Command
	}
	words := []string{"goddard"}
	switch {
	case len(r.Topics) > 0:
		words = append(words, topicCommand(r.Topics, costs)...)
	case len(r.Groups) > 0:
		words = append(words, g.groupCommand(r.Groups, costs)...)
	case len(r.Unsets) > 0:
		words = append(append(words, "config", "unset"), r.Unsets...)
	default:
		words = append(words, "config", "set")
		for _, key := range slices.Sorted(maps.Keys(r.Settings)) {
			if IsLimit(key) { // others may be secrets
				words = append(words, key+"="+r.Settings[key])
			}
		}
	}
	if only != "" {
		words = append(words, "--broker", only)
	}
	return strings.Join(words, " ")
}

// topicCommand returns the arguments that repeat the change of the first topic with a lowered limit.
func topicCommand(topics []protocol.ProposedTopic, costs *protocol.Assessment) []string {
	t := topics[0]
	if len(costs.Lowered) > 0 {
		isFirst := func(t protocol.ProposedTopic) bool { return t.Name == costs.Lowered[0].Topic }
		t = topics[max(slices.IndexFunc(topics, isFirst), 0)]
	}
	words := []string{"topic", "update", t.Name}
	for _, key := range limitAttributes {
		if value, set := t.Attributes["+"+key]; set {
			words = append(words, "--attribute", key+"="+attr.WithoutUnit(key, value))
		}
		if _, removed := t.Attributes["-"+key]; removed {
			words = append(words, "--attribute=-"+key)
		}
	}
	if t.ReadQueues < t.WriteQueues {
		words = append(words, "--read-queues", fmt.Sprint(t.ReadQueues))
	}
	return words
}

// limitTexts has a phrase for each limit, with a verb for its new value.
var limitTexts = map[protocol.Limit]string{
	protocol.LimitTime:         "a retention time of %s",
	protocol.LimitSize:         "a size limit of %s",
	protocol.LimitDisk:         "removal above a disk usage of %s",
	protocol.LimitTransactions: "%s for all checks of a transaction",
	protocol.LimitLite:         "deletion of lite topics that are idle for %s",
	protocol.LimitQueues:       "%s as the number of readable queues",
	protocol.LimitMembers:      "a member expiry of %s",
	protocol.LimitBroadcast:    "an expiry of %s for the offsets of broadcasting clients",
}

// mostNamed is the number of limits that a text names.
const mostNamed = 4

// loweredText names the first few limits in a list.
func loweredText(lowered []protocol.LoweredLimit) string {
	var parts []string
	for _, l := range lowered[:min(len(lowered), mostNamed)] {
		text := fmt.Sprintf(cmp.Or(limitTexts[l.Limit], "a limit of %s"), l.To)
		if l.Topic != "" {
			text += " in topic " + l.Topic
		}
		if l.Group != "" {
			text += " in group " + l.Group
		}
		parts = append(parts, text)
	}
	if len(lowered) > mostNamed {
		parts = append(parts, fmt.Sprintf("%d more lower limits", len(lowered)-mostNamed))
	}
	return strings.Join(parts, " and ")
}

// costText says why a change needs force. It returns "" if it does not.
func costText(costs *protocol.Assessment) string {
	if costs.Loses() {
		return "with " + loweredText(costs.Lowered) + ", " + lossText(costs)
	}
	return floorText(costs.TooLow())
}

// lossText says who loses how much.
func lossText(costs *protocol.Assessment) string {
	var parts []string
	groups, others := costs.WorstGroups()
	for _, group := range groups {
		parts = append(parts, fmt.Sprintf("group %s loses %s", group, counted(costs.Unread[group], "unread message")))
	}
	if others > 0 {
		parts = append(parts, "there are losses in "+counted(int64(others), "more group"))
	}
	if costs.Transactions > 0 {
		parts = append(parts, "the broker gives up "+counted(costs.Transactions, "undecided transaction"))
	}
	return strings.Join(parts, ", ")
}

func counted(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
