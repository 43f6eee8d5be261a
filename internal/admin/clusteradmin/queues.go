// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CheckQueueCount returns an error if no topic can be expanded to a number of queues. 0 stands for the present number.
func CheckQueueCount(queues int32) error {
	if queues < 0 || queues > protocol.MaxQueues {
		return admin.Invalid("%d queues: a topic can have 1 to %d per broker", queues, protocol.MaxQueues)
	}
	return nil
}

// PlanExpand returns the brokers of the target at which a topic gets more queues, up to the given number. With 0, the
// number is the highest that the topic has at any broker.
//
// Brokers without the topic get it. With a number of queues or of broker groups, they are only those that
// topicadmin.ChooseMasters returns. A topic with a deduplication window gets to further brokers only without these numbers,
// or if the target names one. An ordered topic, or one that a group reads in order, is treated alike, and leaves its only
// broker only for a named one.
func PlanExpand(ctx context.Context, a *admin.Conn, t admin.Target, topic string, queues int32) ([]topicadmin.QueueChange, safety.Warnings, error) {
	if err := CheckQueueCount(queues); err != nil {
		return nil, nil, err
	}
	if err := a.NeedAllQueues(ctx, t, topic); err != nil {
		return nil, nil, err
	}
	configs, err := topicadmin.TopicConfigs(ctx, a, admin.Target{Cluster: t.Cluster}, topic)
	if err != nil {
		return nil, nil, err
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, nil, err
	}
	unfinished, err := unfinishedExpansions(ctx, a, masters, configs)
	if err != nil {
		return nil, nil, err
	}
	holders := admin.SortedKeys(configs)
	for _, name := range unfinished {
		delete(configs, name)
	}
	var template *protocol.TopicConfig
	highest := int32(0)
	for _, c := range configs {
		template, highest = c, max(highest, c.WriteQueueNums)
	}
	why := orderOf(ctx, a, t, template)
	ordered := why != attr.KeysMayMove
	if ordered && len(configs) == 1 && len(masters) > 1 && len(unfinished) == 0 && queues == 0 {
		return nil, nil, admin.Invalid("topic %s is %s, and stays on one broker group so that it can grow: "+
			"give it a multiple of its %d queues with --queues, or name a further group with --broker", topic, why, highest)
	}
	prioritized := template != nil && topicadmin.HasPriorities(template)
	stays := ordered || prioritized || (template != nil && protocol.DedupOf(template.Attributes).On())
	switch {
	case prioritized && len(configs) < len(masters) && len(unfinished) == 0 && t.IsWhole() && (queues == 0 || t.TopicGroups != 0):
		return nil, nil, admin.Invalid("topic %s stays on its broker groups, because priorities hold only within a group: "+
			"give it more priorities with --queues, or name a further group with --broker", topic)
	case stays && t.TopicGroups != 0:
		return nil, nil, admin.Invalid("topic %s stays on its broker groups, because of its order or its deduplication window: "+
			"name a further group with --broker", topic)
	case stays && queues != 0 && t.IsWhole():
		masters = slices.DeleteFunc(masters, func(b admin.Broker) bool { return configs[b.Name] == nil })
	case queues != 0 || t.TopicGroups != 0:
		if masters, err = topicadmin.ChooseMasters(ctx, a, t, protocol.NewTopicConfig(topic), holders); err != nil {
			return nil, nil, err
		}
	}
	onlyGroups := queues == 0 && t.TopicGroups != 0
	if queues == 0 {
		queues = highest
	}
	var changes []topicadmin.QueueChange
	var present []string
	for _, b := range masters {
		c := topicadmin.QueueChange{Broker: b, To: queues, Config: configs[b.Name]}
		if c.Config != nil {
			c.From = c.Config.WriteQueueNums
		} else {
			c.Config = template.Clone()
			c.Config.WriteQueueNums, c.Config.ReadQueueNums = 0, 0
		}
		if c.From < queues {
			changes = append(changes, c)
		}
		present = append(present, fmt.Sprintf("%d at %s", c.From, b.Name))
	}
	if len(changes) == 0 {
		text := fmt.Sprintf("topic %s already has %d queues or more at each broker: %s", topic, queues, admin.FirstOf(present))
		if onlyGroups {
			text = describeGroups(topic, holders, t.TopicGroups)
		} else if t.TopicGroups != 0 {
			text += "; " + describeGroups(topic, holders, t.TopicGroups)
		}
		if ordered && len(configs) == 1 && 2*highest <= protocol.MaxGrownQueues {
			text += fmt.Sprintf(". Only a multiple can keep its order, and the next one is %d", 2*highest)
		}
		return nil, nil, admin.Invalid("%s", text)
	}
	warnings := safety.QueueChanges(ctx, a, t, topic, changes)
	return changes, warnings, warnings.Incomplete()
}

// describeGroups returns the reason why a topic gets no further broker group. holders lists the groups that have it, and
// asked is the number that the user wants.
func describeGroups(topic string, holders []string, asked int) string {
	text := fmt.Sprintf("the number of broker groups of topic %s is already %d (%s)", topic, len(holders), admin.FirstOf(holders))
	switch {
	case len(holders) < asked:
		return text + ", and no more are available"
	case len(holders) > asked:
		return text + ", and an expansion removes none"
	}
	return text
}

// orderOf returns attr.KeysOrdered or attr.KeysReadInOrder for a topic that should get queues only by a growth, and otherwise
// attr.KeysMayMove. cfg may be nil.
func orderOf(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.TopicConfig) attr.KeyDependence {
	if cfg == nil {
		return attr.KeysMayMove
	}
	if topicadmin.IsOrdered(cfg) {
		return attr.KeysOrdered
	}
	why, _ := topicadmin.KeyDependence(ctx, a, admin.Target{Cluster: t.Cluster}, cfg, nil) // safety.QueueChanges reports a failure.
	if why == attr.KeysReadInOrder {
		return why
	}
	return attr.KeysMayMove
}

// Expand adds queues to a topic so that no consumer group misses a message in them: the queues can first only be read, then every
// group gets an offset in them, and then producers can write to them.
func Expand(ctx context.Context, a *admin.Conn, topic string, changes []topicadmin.QueueChange) ([]admin.Broker, error) {
	if len(changes) == 0 {
		return nil, nil
	}
	if err := CheckQueueLimit(ctx, a, topic, changes); err != nil {
		return nil, err
	}
	cluster := admin.Target{Cluster: changes[0].Broker.Cluster}
	readers, err := readersOf(ctx, a, cluster, topic)
	if err != nil {
		return nil, err
	}
	order := topicadmin.OrderConfOf(ctx, a, topic)
	done, err := admin.Change("add queues to topic "+topic, queueBrokers(changes), func(b admin.Broker) error {
		c := changes[slices.IndexFunc(changes, func(c topicadmin.QueueChange) bool { return c.Broker == b })]
		// The broker may have more queues than the plan knows: a producer may have auto-created the topic since, or the
		// route was outdated. These queues must stay. The request fails if the broker does not have the topic.
		attributes := topicadmin.Creation(c.Config.Attributes)
		if now, err := topicadmin.TopicConfigAt(ctx, a, b.Addr, topic); err == nil {
			delete(attributes, "+"+protocol.AttrQueueNumbers) // The broker may have more numbers than the template.
			for key, value := range now.Attributes {
				if attributes["+"+key] == value {
					delete(attributes, "+"+key) // Some attributes cannot be set a second time.
				}
			}
			c.Config = c.Config.Clone()
			c.Config.ReadQueueNums = max(c.Config.ReadQueueNums, now.ReadQueueNums)
			c.To = max(c.To, now.WriteQueueNums)
		}
		final := c.Config.Clone()
		final.Attributes = nil // unchanged, or given by the first request
		final.ReadQueueNums, final.WriteQueueNums = max(c.Config.ReadQueueNums, c.To), c.To
		readable := final.Clone()
		readable.WriteQueueNums = c.From
		if c.From == 0 {
			readable.WriteQueueNums = c.To
			readable.Perm &^= protocol.PermWrite
			readable.Attributes = attributes
		}
		err := topicadmin.SetTopicAt(ctx, a, &b, readable)
		if refusal, ok := errors.AsType[*protocol.Error](err); ok && refusal.Code != protocol.ServiceNotAvailable {
			return err // After any other failure, the broker may have made the change.
		} else if err != nil {
			return unfinishedGrowth(err)
		}
		c.Broker = b // another master after a failover
		if err := prepareReaders(ctx, a, c, readers, topic); err != nil {
			return unfinishedGrowth(err)
		}
		if err := topicadmin.GrowTopicAt(ctx, a, &b, final, c.Settle); err != nil {
			return unfinishedGrowth(err)
		}
		topicadmin.AwaitRoute(ctx, a, final, []admin.Broker{b})
		return nil
	})
	if failed := order.Follow(ctx, done, topicadmin.QueuesAfter(changes), true); failed != nil {
		err = errors.Join(err, failed)
	}
	return done, err
}

func unfinishedGrowth(cause error) error {
	return fmt.Errorf("the growth is unfinished, so repeat the change when this fault is gone: %w", cause)
}

func queueBrokers(changes []topicadmin.QueueChange) []admin.Broker {
	var brokers []admin.Broker
	for _, c := range changes {
		brokers = append(brokers, c.Broker)
	}
	return brokers
}

// startAt sets the offset of a group in the new queues of a topic, unless it has one. It creates the group if the broker does not have it.
func startAt(ctx context.Context, a *admin.Conn, c topicadmin.QueueChange, group *protocol.SubscriptionGroupConfig, topic string) error {
	b := c.Broker
	for q := c.From; q < c.To; q++ {
		at, err := startOf(ctx, a, c, group.GroupName, topic, q)
		if err != nil {
			return err
		}
		err = groupadmin.Commit(ctx, a, b, group.GroupName, topic, q, at)
		if admin.IsCode(err, protocol.SubscriptionGroupNotExist) {
			// The group is a copy, so its limits have been accepted before.
			accepted := admin.Consenting(ctx, protocol.ConsentLoss|protocol.ConsentUncounted)
			if _, err = groupadmin.SetGroup(accepted, a, admin.Target{Cluster: b.Cluster, Broker: b.Name}, group); err == nil {
				err = groupadmin.Commit(ctx, a, b, group.GroupName, topic, q, at)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// startOf returns where the group continues in a new queue. If the queue was removed earlier, its messages were consumed. If it can still be
// read, as after an interrupted removal, they may not be.
//
// A broker that did not have the topic has no removed queues. Any message there has just arrived, and must be consumed.
func startOf(ctx context.Context, a *admin.Conn, c topicadmin.QueueChange, group, topic string, queue int32) (int64, error) {
	resp, err := a.Ask(ctx, c.Broker.Addr, &remoting.Command{Code: protocol.QueryConsumerOffset, Header: &protocol.QueryOffsetHeader{
		ConsumerGroup: []byte(group), Topic: []byte(topic), QueueID: queue,
	}})
	if admin.IsCode(err, protocol.QueryNotFound) {
		hadTopic := c.From > 0
		if hadTopic && queue >= c.Config.ReadQueueNums {
			return endOf(ctx, a, c.Broker, topic, queue)
		}
		resp, err = a.Ask(ctx, c.Broker.Addr, &remoting.Command{Code: protocol.GetMinOffset, Header: header.Of(&protocol.QueueHeader{Topic: topic, QueueID: queue})})
	}
	if err != nil {
		return 0, err
	}
	return offsetIn(resp)
}

// endOf returns the offset after the last message of a queue, also of one that clients no longer see.
func endOf(ctx context.Context, a *admin.Conn, b admin.Broker, topic string, queue int32) (int64, error) {
	resp, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.GetMaxOffset, Header: header.Of(&protocol.QueueHeader{Topic: topic, QueueID: queue})})
	if err != nil {
		return 0, err
	}
	return offsetIn(resp)
}

func offsetIn(resp *remoting.Command) (int64, error) {
	var answer struct {
		Offset int64 `header:"offset,required"`
	}
	err := header.Decode(resp.Fields, &answer)
	return answer.Offset, err
}

// CheckQueuesLeft returns an error if no topic can shrink to a number of queues.
func CheckQueuesLeft(topic string, queues int32) error {
	if queues < 1 {
		return admin.Invalid("topic %s: %d queues: at least one must remain; 'goddard topic delete' removes a topic", topic, queues)
	}
	return nil
}

// PlanShrink returns the brokers of the target at which a topic has more than the given number of queues.
func PlanShrink(ctx context.Context, a *admin.Conn, t admin.Target, topic string, queues int32) ([]topicadmin.QueueChange, safety.Warnings, error) {
	if err := CheckQueuesLeft(topic, queues); err != nil {
		return nil, nil, err
	}
	if err := a.NeedAllQueues(ctx, t, topic); err != nil {
		return nil, nil, err
	}
	brokers, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, nil, err
	}
	configs, err := topicadmin.TopicConfigs(ctx, a, t, topic)
	if err != nil {
		return nil, nil, err
	}
	var changes []topicadmin.QueueChange
	for _, b := range brokers {
		if c := configs[b.Name]; c != nil && max(c.ReadQueueNums, c.WriteQueueNums) > queues {
			changes = append(changes, topicadmin.QueueChange{Broker: b, From: max(c.ReadQueueNums, c.WriteQueueNums), To: queues, Config: c})
		}
	}
	if len(changes) == 0 {
		return nil, nil, admin.Invalid("topic %s already has %d queues or fewer at each broker", topic, queues)
	}
	if slices.ContainsFunc(changes, func(c topicadmin.QueueChange) bool { return protocol.IsNumbered(c.Config.Attributes) }) {
		return nil, nil, admin.Invalid("topic %s: %v, so none can be removed. %s", topic, protocol.ErrNumbered, protocol.NumberedRemedy)
	}
	if slices.ContainsFunc(changes, func(c topicadmin.QueueChange) bool { return protocol.IsCompacted(c.Config.Attributes) }) {
		return nil, nil, admin.Invalid("topic %s is compacted, so its queues never run empty: copy it to a new topic with 'goddard topic export --latest' and 'goddard topic import'", topic)
	}
	warnings := safety.QueueRemoval(ctx, a, t, topic, changes)
	return changes, warnings, warnings.Incomplete()
}

// StopWrites is the first phase of removing queues: producers no longer write to them, and consumers still read them.
func StopWrites(ctx context.Context, a *admin.Conn, topic string, changes []topicadmin.QueueChange) error {
	order := topicadmin.OrderConfOf(ctx, a, topic)
	done, err := admin.Change("stop writes to queues of topic "+topic, queueBrokers(changes), func(b admin.Broker) error {
		c := changes[slices.IndexFunc(changes, func(c topicadmin.QueueChange) bool { return c.Broker == b })]
		return setQueues(ctx, a, &c, max(c.Config.ReadQueueNums, c.From), c.To)
	})
	// The entry follows only now, because the brokers may refuse the change. The closed queues still take messages.
	if failed := order.Follow(ctx, done, topicadmin.QueuesAfter(changes), false); failed != nil {
		err = errors.Join(err, failed)
	}
	return err
}

// setQueues changes the numbers of queues. After a failover, it stores the address of the new master in c.
func setQueues(ctx context.Context, a *admin.Conn, c *topicadmin.QueueChange, read, write int32) error {
	cfg := c.Config.Clone()
	cfg.Attributes, cfg.ReadQueueNums, cfg.WriteQueueNums = nil, read, write
	if err := topicadmin.SetTopicAt(ctx, a, &c.Broker, cfg); err != nil {
		return err
	}
	topicadmin.AwaitRoute(ctx, a, cfg, []admin.Broker{c.Broker})
	return nil
}

// NotEmptyError is returned for queues that cannot be removed yet.
type NotEmptyError struct {
	Unread map[string]int64 // messages by group; "" if the topic has no group
	// Departed has the further messages that wait for departed members of deliver.to=all, by group.
	Departed  map[string]int64
	LastWrite time.Time // when the last message was stored in one of the queues; zero if there is none
}

// Error names the groups.
func (e *NotEmptyError) Error() string {
	if len(e.Unread)+len(e.Departed) == 0 {
		return "the queues received a message at " + e.LastWrite.Format(time.RFC3339)
	}
	var parts []string
	for _, g := range admin.SortedKeys(e.Unread) {
		if g != "" {
			parts = append(parts, fmt.Sprintf("group %s has %d messages to consume", g, e.Unread[g]))
		} else if len(e.Departed) == 0 {
			parts = append(parts, fmt.Sprintf("no group consumes the topic, and the queues have %d messages", e.Unread[g]))
		}
	}
	for _, g := range admin.SortedKeys(e.Departed) {
		parts = append(parts, fmt.Sprintf("%d messages wait for departed members of group %s until these return or reach its member.expiry",
			e.Departed[g], g))
	}
	return strings.Join(parts, ", ")
}

// RemoveQueues is the second phase: it removes the queues when every group has consumed them and no producer has written to them for
// the time quiet. Otherwise the error is a *NotEmptyError, and the caller tries again later.
//
// Producers update their routes every 30 s by default. One that writes to a queue while it is being removed gets an error. If a
// message arrives between the check and the removal, the queue returns, so that the message can be consumed.
func RemoveQueues(ctx context.Context, a *admin.Conn, topic string, changes []topicadmin.QueueChange, quiet time.Duration) error {
	ends, err := removable(ctx, a, topic, changes, quiet)
	if err != nil {
		return err
	}
	configs, err := topicadmin.TopicConfigs(ctx, a, admin.Target{Cluster: changes[0].Broker.Cluster}, topic) // the wait may have taken hours
	if err != nil {
		return err
	}
	for _, c := range changes {
		if now := configs[c.Broker.Name]; now == nil || now.WriteQueueNums != c.To || now.ReadQueueNums > c.From {
			return fmt.Errorf("the queues of topic %s at %s were changed meanwhile, so none are removed: see 'goddard topic describe %[1]s'", topic, c.Broker.Name)
		}
	}
	_, err = admin.Change("remove queues of topic "+topic, queueBrokers(changes), func(b admin.Broker) error {
		c := changes[slices.IndexFunc(changes, func(c topicadmin.QueueChange) bool { return c.Broker == b })]
		c.Config = configs[b.Name]
		// The queues are checked here, before and after, so the broker need not keep them.
		if err := setQueues(admin.Consenting(ctx, protocol.ConsentHiddenQueues), a, &c, c.To, c.To); err != nil {
			return err
		}
		for q := c.To; q < c.From; q++ {
			end, err := endOf(ctx, a, c.Broker, topic, q)
			if err == nil && end == ends[groupadmin.QueueRef{Broker: b.Name, ID: q}] {
				continue
			}
			if back := setQueues(ctx, a, &c, c.From, c.To); back != nil {
				return fmt.Errorf("queue %d may have a message that no group has consumed, and it cannot be restored: "+
					"set --read-queues %d with 'goddard topic update': %w", q, c.From, errors.Join(err, back))
			}
			if err != nil {
				return err
			}
			return &NotEmptyError{LastWrite: time.Now()}
		}
		return nil
	})
	if late, ok := errors.AsType[*NotEmptyError](err); ok {
		return late
	}
	return err
}

// removable returns the ends of the queues that will be removed, or a *NotEmptyError.
func removable(ctx context.Context, a *admin.Conn, topic string, changes []topicadmin.QueueChange, quiet time.Duration) (map[groupadmin.QueueRef]int64, error) {
	removed := func(q protocol.MessageQueue) bool {
		return q.Topic == topic && slices.ContainsFunc(changes, func(c topicadmin.QueueChange) bool { return c.Broker.Name == q.BrokerName && q.QueueID >= c.To })
	}
	cluster := admin.Target{Cluster: changes[0].Broker.Cluster}
	stats, err := topicadmin.TopicStats(ctx, a, cluster, topic)
	if err != nil {
		return nil, err
	}
	groups, err := topicadmin.TopicGroups(ctx, a, cluster, topic)
	if err != nil {
		return nil, err
	}
	e := &NotEmptyError{Unread: map[string]int64{}}
	if e.Departed, err = departedIn(ctx, a, cluster, topic, changes); err != nil {
		return nil, err
	}
	ends := map[groupadmin.QueueRef]int64{}
	last := int64(0)
	for q, s := range stats {
		if !removed(q) {
			continue
		}
		ends[groupadmin.QueueRef{Broker: q.BrokerName, ID: q.QueueID}] = s.MaxOffset
		last = max(last, s.LastUpdateTimestamp)
		if len(groups) == 0 && s.MaxOffset > s.MinOffset {
			e.Unread[""] += s.MaxOffset - s.MinOffset
		}
	}
	for _, g := range groups {
		progress, err := groupadmin.SummedProgress(ctx, a, cluster, g, 1)
		if err != nil {
			return nil, err
		}
		members, err := groupadmin.ReadMembers(ctx, a, cluster, g)
		if err != nil {
			return nil, err
		}
		for q, s := range stats { // also those in which the group has no offset yet
			if _, lite := progress[protocol.MessageQueue{BrokerName: q.BrokerName, Topic: q.Topic, QueueID: protocol.AllLiteTopics}]; lite {
				continue // lite topics stay readable without the queues of their parent
			}
			p, known := progress[q]
			if !known && members.Model == protocol.Broadcasting {
				continue // only its members know their offsets
			}
			if p.OtherSides > 0 && p.Lag() == 0 && p.BrokerOffset >= s.MaxOffset {
				continue // the unread messages belong to another lane, or to the base
			}
			if from := max(p.ConsumerOffset, s.MinOffset); removed(q) && from < s.MaxOffset {
				e.Unread[g] += max(s.MaxOffset-from-p.FinishedAhead(), 1)
			}
		}
	}
	if last > 0 {
		e.LastWrite = time.UnixMilli(last)
	}
	if len(e.Unread)+len(e.Departed) > 0 || time.Since(e.LastWrite) < quiet {
		return nil, e
	}
	return ends, nil
}

// departedIn returns NotEmptyError.Departed for the queues that will be removed.
func departedIn(ctx context.Context, a *admin.Conn, t admin.Target, topic string, changes []topicadmin.QueueChange) (map[string]int64, error) {
	masters, err := a.MastersOfTopic(ctx, t, topic) // There may have been a failover since the plan.
	if err != nil {
		return nil, err
	}
	departed := map[string]int64{}
	for _, b := range masters {
		i := slices.IndexFunc(changes, func(c topicadmin.QueueChange) bool { return c.Broker.Name == b.Name })
		if i < 0 {
			continue
		}
		backlogs, err := topicadmin.DepartedBacklogs(ctx, a, b, topic)
		if err != nil {
			return nil, err
		}
		for _, waiting := range backlogs {
			if waiting.QueueID >= changes[i].To {
				departed[waiting.Group] += waiting.Messages
			}
		}
	}
	return departed, nil
}
