// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The kinds of the warnings that count what a lower limit removes.
const (
	Loss    Kind = "loss"    // the brokers make the change
	Refused Kind = "refused" // the brokers make the change only with Costs.Needs
)

// Reordered is the kind of a warning about a change that brokers make only with protocol.ConsentDisorder.
const Reordered Kind = "reordered"

// Consent returns what a user accepts together with these warnings, besides Costs.Needs.
func (all Warnings) Consent() (c protocol.Consent) {
	if all.First(Reordered) != nil {
		c |= protocol.ConsentDisorder
	}
	if all.First(Unchecked) != nil {
		c |= protocol.ConsentUncounted
	}
	return c
}

// Costs is what the masters of a target have answered about a change, see protocol.PreviewChange. Java brokers
// do not answer, and nor does any broker without the right to read its settings. Guarded and Typed are true only if
// all masters have answered so.
type Costs struct {
	protocol.Assessment
	silent []string // has the broker groups that may lose more, because they could not be asked
}

// Assess asks the masters of a target, or the slave that it names, what a change would cost. It reports no error, because
// the brokers check the change again when they get it.
func Assess(ctx context.Context, a *admin.Conn, t admin.Target, change *protocol.ProposedChange) *Costs {
	masters, err := a.Masters(ctx, t)
	if err != nil && t.Broker != "" { // A slave that is named by its address checks the change by itself.
		nodes, _ := a.Nodes(ctx, t)
		if len(nodes) == 1 && nodes[0].Addr == t.Broker {
			masters = []admin.Broker{nodes[0].Broker}
		}
	}
	c := &Costs{silent: a.Absent(t)}
	for _, b := range masters {
		if b.Addr == "" {
			c.silent = append(c.silent, b.Name)
		}
	}
	masters = slices.DeleteFunc(masters, func(b admin.Broker) bool { return b.Addr == "" })
	open := *change
	open.Settings = withoutSecrets(change.Settings)
	body := javajson.Marshal(&open, javajson.Standard)
	var mu sync.Mutex
	answers, _ := admin.Each("assess the change", masters, func(b admin.Broker) (*protocol.Assessment, error) {
		answer, err := assessAt(ctx, a, b, body)
		if IsFailure(err) {
			mu.Lock()
			defer mu.Unlock()
			c.silent = append(c.silent, b.Name)
		}
		return answer, err
	})
	slices.Sort(c.silent)
	c.Guarded = len(answers) > 0
	c.Typed = len(answers) > 0
	for _, one := range answers {
		c.Guarded = c.Guarded && one != nil && one.Guarded
		c.Typed = c.Typed && one != nil && one.Typed
		if one == nil {
			continue
		}
		if one.Guarded && !one.Typed {
			one.Needs = one.Harms()
		}
		c.Add(one)
	}
	if len(c.silent) > 0 {
		open.Silent = c.silent
		c.Needs |= uncounted(ctx, a, t, &open)
	}
	return c
}

// uncounted asks one master whether a change needs protocol.ConsentUncounted. That master may be outside the target,
// which may have no other broker groups than the silent ones.
func uncounted(ctx context.Context, a *admin.Conn, t admin.Target, change *protocol.ProposedChange) protocol.Consent {
	masters, _ := a.Masters(ctx, admin.Target{Cluster: t.Cluster}) // Without a master, the change itself fails.
	for _, b := range masters {
		if b.Addr == "" || slices.Contains(change.Silent, b.Name) {
			continue
		}
		if answer, err := assessAt(ctx, a, b, javajson.Marshal(change, javajson.Standard)); err == nil {
			return answer.Needs & protocol.ConsentUncounted
		}
	}
	return 0
}

// Identify returns the ids of some objects at a master, see protocol.Assessment.IDs. Some brokers have none.
func Identify(ctx context.Context, a *admin.Conn, b admin.Broker, objects []protocol.Object) ([]string, error) {
	answer, err := assessAt(ctx, a, b, javajson.Marshal(&protocol.ProposedChange{Identify: objects}, javajson.Standard))
	if err != nil || len(answer.IDs) != len(objects) {
		return nil, err
	}
	return answer.IDs, nil
}

// assessAt sends an encoded protocol.ProposedChange to a broker.
func assessAt(ctx context.Context, a *admin.Conn, b admin.Broker, body []byte) (*protocol.Assessment, error) {
	req := &remoting.Command{Code: protocol.PreviewChange, Body: body}
	return admin.Fetch[protocol.Assessment](ctx, a, b.Addr, req, "the assessment")
}

// With returns known together with the warnings of the brokers. known has those that this package finds by itself, also
// for brokers that do not answer.
func (c *Costs) With(known Warnings) Warnings {
	if c.keepsQueues(c.Needs | known.Consent()) {
		known = known.Without(Unread)
		if c.Typed { // Release 1.5.0 keeps a queue only until it is consumed.
			known = known.Without(History)
		}
	}
	all := append(c.losses(), known...)
	for _, l := range c.Lowered {
		switch {
		case l.Limit == protocol.LimitTransactions:
			all = append(all, Warning{Transactions, protocol.Say("all regular checks of an undecided transaction together take only %s",
				l.To)})
		case l.Limit == protocol.LimitLite:
			all = append(all, Warning{LiteExpiry, protocol.Say(
				"topic %s: a lite topic is deleted after %s without a new message, whether or not it was consumed",
				l.Topic, l.To)})
		case l.Limit == protocol.LimitTime && all.First(Retention) == nil:
			all = append(all, Warning{Retention, protocol.Say("brokers delete even unread messages that are older than %s", l.To)})
		}
	}
	return slices.Concat(all, c.backlogs(), c.differentFilters())
}

// keepsQueues reports whether all brokers keep removed queues until they are consumed, if the request has a consent.
func (c *Costs) keepsQueues(consent protocol.Consent) bool {
	return c.Guarded && !consent.Covers(protocol.ConsentHiddenQueues) && (c.Typed || !consent.Forces())
}

// losses returns a warning for each of the groups that lose the most, or one about a limit below its floor.
func (c *Costs) losses() (all Warnings) {
	kind := Loss
	if c.Needs != 0 {
		kind = Refused
	}
	groups, others := c.WorstGroups()
	for _, group := range groups {
		all = append(all, Warning{kind, GroupLoses(group, c.Unread[group])})
	}
	if others > 0 {
		all = append(all, Warning{kind, protocol.Say("further groups that lose unread messages: %d", others)})
	}
	if c.Transactions > 0 {
		all = append(all, Warning{kind, GivenUp(c.Transactions)})
	}
	if tooLow := c.TooLow(); len(tooLow) > 0 && !c.Loses() {
		all = append(all, Warning{kind, protocol.Say("a limit of %s is below the safe minimum of %s, and will remove unread messages",
			tooLow[0].To, tooLow[0].Floor)})
	}
	if c.Needs != 0 && len(c.silent) > 0 {
		all = append(all, Warning{Unchecked, protocol.Say("the losses at %s cannot be counted now", admin.FirstOf(c.silent))})
	}
	return all
}

// GroupLoses returns the sentence about unread messages that a change takes from a group.
func GroupLoses(group string, unread int64) *protocol.Phrase {
	return protocol.Say("group %s loses %s", group, UnreadMessages(unread))
}

// GivenUp returns the sentence about undecided transactions that a change ends.
func GivenUp(transactions int64) *protocol.Phrase {
	return protocol.Say("undecided transactions that are given up: %d", transactions)
}

// Refusal returns an error if a broker would refuse the change unless it is forced. A tool that stops here keeps the other
// brokers from making the change alone.
func (all Warnings) Refusal() error {
	var texts []string
	for _, w := range all {
		if w.Kind == Refused || w.Kind == Reordered {
			texts = append(texts, w.String())
		}
	}
	if len(texts) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", protocol.ErrWouldLose, strings.Join(texts, ", "))
}

// TopicCosts returns the Costs of new settings for topics. It asks only if a change can lower a limit. Both maps have the
// Configs of each topic by its name. settings are broker settings that change at the same time.
func TopicCosts(
	ctx context.Context, a *admin.Conn, t admin.Target, before, changed map[string]Configs, settings map[string]string,
) *Costs {
	change := &protocol.ProposedChange{Settings: withoutSecrets(settings)}
	for _, topic := range admin.SortedKeys(changed) {
		for broker, cfg := range changed[topic] {
			if !mayLower(before[topic][broker], cfg) {
				continue
			}
			proposed := protocol.ProposeTopic(cfg, true)
			if broker != "" {
				proposed.Brokers = []string{broker}
			}
			change.Topics = append(change.Topics, proposed)
		}
	}
	if len(change.Topics) == 0 && len(change.Settings) == 0 {
		return new(Costs)
	}
	return Assess(ctx, a, t, change)
}

// GroupCosts returns the Costs of new settings for a group, whose attributes are changes. changed has them by broker
// group, and the key "" stands for all. It asks only if the change can lower a limit.
func GroupCosts(ctx context.Context, a *admin.Conn, t admin.Target, changed map[string]*protocol.SubscriptionGroupConfig) *Costs {
	change := new(protocol.ProposedChange)
	for broker, cfg := range changed {
		_, sets := cfg.Attributes["+"+protocol.AttrMemberExpiry]
		_, removes := cfg.Attributes["-"+protocol.AttrMemberExpiry]
		if sets || removes {
			change.Groups = append(change.Groups, protocol.ProposeGroup(cfg, false, strings.Fields(broker)...))
		}
	}
	if len(change.Groups) == 0 {
		return new(Costs)
	}
	return Assess(ctx, a, t, change)
}

// mayLower reports whether the new settings of a topic are worth an assessment. old is nil for a new topic.
func mayLower(old, next *protocol.TopicConfig) bool {
	if old == nil {
		return next.Attributes[attr.LiteExpiration] != ""
	}
	return next.ReadQueueNums < old.ReadQueueNums || !maps.Equal(old.Attributes, next.Attributes)
}

func withoutSecrets(settings map[string]string) map[string]string {
	open := maps.Clone(settings)
	maps.DeleteFunc(open, func(key, value string) bool { return config.HasSecret(config.KV{Key: key, Value: value}) })
	return open
}
