// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SetTopic creates a topic on all masters of the target, or replaces its settings. Attributes are changes ("+key",
// "-key"). It returns the brokers that applied the change, also if others failed.
func SetTopic(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.TopicConfig) ([]admin.Broker, error) {
	if err := checkTopic(cfg); err != nil {
		return nil, err
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	absent := a.AbsentBeside(t, masters)
	done, err := setTopicAtAll(ctx, a, masters, cfg, false)
	if err == nil {
		err = admin.Missed(a.MayHaveTopic(ctx, absent, cfg.TopicName))
	}
	return done, err
}

// setTopicAtAll sets a topic at masters. isNew is protocol.CreateTopicHeader.New.
func setTopicAtAll(ctx context.Context, a *admin.Conn, masters []admin.Broker, cfg *protocol.TopicConfig, isNew bool) ([]admin.Broker, error) {
	return setTopicAndOrder(ctx, a, masters, cfg, isNew, OrderConfOf(ctx, a, cfg.TopicName))
}

// setTopicAndOrder is setTopicAtAll for a caller that has read the topic's OrderConf.
func setTopicAndOrder(
	ctx context.Context, a *admin.Conn, masters []admin.Broker, cfg *protocol.TopicConfig, isNew bool, order *OrderConf,
) ([]admin.Broker, error) {
	done, _, err := a.ChangeAll(ctx, "set topic "+cfg.TopicName, masters, false, topicRequest(cfg, isNew))
	err = attr.Topic.Explain(err, cfg.Attributes)
	switch {
	case isNew: // It has no queues that are closing.
		AwaitRoute(ctx, a, cfg, done)
	case len(done) > 0 && !routeTells(ctx, a, cfg, done):
		AwaitRoute(ctx, a, cfg, withoutClosing(ctx, a, cfg, done))
	}
	if len(done) > 0 {
		noticeIneffective(ctx, a, done[0], cfg)
	}
	if failed := order.Follow(ctx, done, func(admin.Broker) int32 { return cfg.WriteQueueNums }, false); failed != nil {
		err = errors.Join(err, failed)
	}
	return done, err
}

// withoutClosing returns the brokers that have a topic's new number of readable queues. It tells the user about the
// others, which keep the removed queues until they are consumed.
func withoutClosing(ctx context.Context, a *admin.Conn, cfg *protocol.TopicConfig, brokers []admin.Broker) []admin.Broker {
	return slices.DeleteFunc(slices.Clone(brokers), func(b admin.Broker) bool {
		now, err := TopicConfigAt(ctx, a, b.Addr, cfg.TopicName)
		if err != nil || now.Attributes[attr.ReadQueuesTarget] == "" || now.ReadQueueNums <= cfg.ReadQueueNums {
			return false
		}
		a.Notice("topic %s at %s: all %d queues stay readable until the removed ones are consumed",
			cfg.TopicName, b.Name, now.ReadQueueNums)
		return true
	})
}

// noticeIneffective warns of attributes that have no effect after a broker has applied a change.
func noticeIneffective(ctx context.Context, a *admin.Conn, b admin.Broker, change *protocol.TopicConfig) {
	if !attr.Topic.MayBeIneffective(change.Attributes) {
		return
	}
	if now, _ := TopicConfigAt(ctx, a, b.Addr, change.TopicName); now != nil { // the user may lack the right
		for _, reason := range attr.Topic.Ineffective(now.Attributes) {
			a.Notice("topic %s: %s", change.TopicName, reason)
		}
	}
}

// AddTopic creates a topic on those of the masters from ChooseMasters that do not have it. If another master has it with a
// different number of queues, it changes nothing and returns an error. In a cluster whose topics have their own numbers
// of broker groups, a topic with messages stays on its groups, unless the target asks for others.
func AddTopic(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.TopicConfig) error {
	if err := checkTopic(cfg); err != nil {
		return err
	}
	old, err := a.TopicRoute(ctx, cfg.TopicName)
	if errors.Is(err, admin.ErrNoTopic) {
		old = &protocol.TopicRouteData{}
	} else if err != nil {
		return err
	}
	masters, err := ChooseMasters(ctx, a, t, cfg, admin.SortedKeys(WriteQueues(old.QueueDatas)))
	if err != nil {
		return err
	}
	var missing []admin.Broker
	windowed := route.New(cfg.TopicName, old).Dedup
	for _, b := range masters {
		i := slices.IndexFunc(old.QueueDatas, func(q protocol.QueueData) bool { return q.BrokerName == b.Name })
		if b.Unreachable() != nil && len(old.QueueDatas) > 0 {
			continue // An application that creates its topic at each start must be able to start during an outage.
		}
		grown := old.FirstQueues() > 0 && old.QueueDatas[0].WriteQueueNums >= cfg.WriteQueueNums
		if (i < 0 && windowed) || grown { // it stays on its groups, and keeps its queues
			continue
		} else if i < 0 {
			missing = append(missing, b)
		} else if q := old.QueueDatas[i]; q.ReadQueueNums < cfg.ReadQueueNums || q.WriteQueueNums != cfg.WriteQueueNums {
			// More readable queues are no conflict: they may be waiting for their removal.
			return admin.Invalid("topic %s exists at %s with %d queues, not %d: 'goddard topic expand' and 'shrink' change their number",
				cfg.TopicName, b.Name, q.WriteQueueNums, cfg.WriteQueueNums)
		}
	}
	byDefault := t.IsWhole() && t.TopicGroups == 0 && a.UsualTopicGroups() != math.MaxInt
	if byDefault && len(missing) > 0 && len(old.QueueDatas) > 0 {
		if unused, err := isUnused(ctx, a, t, cfg.TopicName); !unused || err != nil {
			return nil // The topic exists, and further queues might move its keys.
		}
	}
	_, err = setTopicAtAll(ctx, a, missing, cfg, true)
	if errors.Is(err, protocol.ErrWouldReorder) { // The topic exists, and stays on its groups because it is ordered.
		return nil
	}
	return err
}

const (
	routeWait = 3 * time.Second
	routeGap  = 10 * time.Millisecond
)

// AwaitRoute waits until name servers return the new route, so that the next command finds it. If that takes too long,
// it returns: the change is complete nevertheless.
func AwaitRoute(ctx context.Context, a *admin.Conn, cfg *protocol.TopicConfig, brokers []admin.Broker) {
	ctx, cancel := context.WithTimeout(ctx, routeWait)
	defer cancel()
	for !routeTells(ctx, a, cfg, brokers) {
		if !sleep.For(ctx, routeGap) {
			return
		}
	}
}

func routeTells(ctx context.Context, a *admin.Conn, cfg *protocol.TopicConfig, brokers []admin.Broker) bool {
	data, err := a.TopicRoute(ctx, cfg.TopicName)
	if err != nil {
		return len(brokers) == 0
	}
	for _, b := range brokers {
		i := slices.IndexFunc(data.QueueDatas, func(q protocol.QueueData) bool { return q.BrokerName == b.Name })
		if i < 0 {
			return false
		}
		q := data.QueueDatas[i]
		if q.ReadQueueNums != cfg.ReadQueueNums || q.WriteQueueNums != cfg.WriteQueueNums || q.Perm != cfg.Perm {
			return false
		}
	}
	return true
}

func checkTopic(cfg *protocol.TopicConfig) error {
	if err := protocol.CheckTopic(cfg.TopicName); err != nil {
		return err
	}
	switch {
	case cfg.ReadQueueNums < 1 || cfg.WriteQueueNums < 1:
		return admin.Invalid("topic %s: %d queues for reading and %d for writing: there must be at least one of each",
			cfg.TopicName, cfg.ReadQueueNums, cfg.WriteQueueNums)
	case !protocol.ValidPerm(cfg.Perm):
		return admin.Invalid("topic %s: permission %d: 2 is write, 4 read, 6 both", cfg.TopicName, cfg.Perm)
	}
	return checkDedup(cfg)
}

// SetTopicAt creates or changes a topic at one master. After a failover, it stores the new address in b.
func SetTopicAt(ctx context.Context, a *admin.Conn, b *admin.Broker, cfg *protocol.TopicConfig) error {
	return GrowTopicAt(ctx, a, b, cfg, 0)
}

// GrowTopicAt is SetTopicAt with the time for which an ordered topic settles, see protocol.SettleField. 0 selects the default.
func GrowTopicAt(ctx context.Context, a *admin.Conn, b *admin.Broker, cfg *protocol.TopicConfig, settle time.Duration) error {
	req := TopicRequest(cfg)
	if settle > 0 {
		req.Fields.Add(protocol.SettleField, settle.String())
	}
	_, err := a.ChangeMaster(ctx, b, req)
	return attr.Topic.Explain(err, cfg.Attributes)
}

// TopicRequest returns the request that creates or changes a topic.
func TopicRequest(cfg *protocol.TopicConfig) *remoting.Command { return topicRequest(cfg, false) }

func topicRequest(cfg *protocol.TopicConfig, isNew bool) *remoting.Command {
	flag := cfg.TopicSysFlag
	return &remoting.Command{
		Code: protocol.UpdateAndCreateTopic,
		Header: header.Of(&protocol.CreateTopicHeader{
			Topic: cfg.TopicName, DefaultTopic: protocol.TopicDefault,
			ReadQueueNums: cfg.ReadQueueNums, WriteQueueNums: cfg.WriteQueueNums, Perm: cfg.Perm,
			TopicFilterType: string(cmp.Or(cfg.TopicFilterType, protocol.SingleTag)),
			TopicSysFlag:    &flag, Order: cfg.Order, Attributes: attributeChanges(cfg.Attributes), New: isNew,
		}),
	}
}

// attributeChanges formats changes as "+key=value,-key".
func attributeChanges(changes map[string]string) string {
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		if strings.HasPrefix(key, "-") {
			parts = append(parts, key)
			continue
		}
		parts = append(parts, key+"="+attr.WithoutUnit(key, changes[key]))
	}
	return strings.Join(parts, ",")
}

// DeleteTopic removes a topic from all masters of the target, and then their queues from its route in the name servers, which
// do not notice that a broker no longer has a topic. If a master does not delete it and no deletion is recorded, name servers are left alone: the
// topic still exists. The error is ErrNoTopic when no broker has the topic.
func DeleteTopic(ctx context.Context, a *admin.Conn, t admin.Target, topic string) ([]admin.Broker, error) {
	before := a.LookUp(ctx, topic)
	old, err := a.TopicRoute(before, topic)
	if errors.Is(err, admin.ErrNoTopic) {
		if defined, unknown := a.TopicWithoutMaster(before, t, topic); len(defined) > 0 || unknown != nil {
			old, err = new(protocol.TopicRouteData), unknown
		}
	}
	if err != nil {
		return nil, err
	}
	masters, err := a.Masters(before, t)
	if err != nil {
		return nil, err
	}
	if err := checkKeepsNumbers(ctx, a, t, topic, old, masters); err != nil {
		return nil, err
	}
	nameServers, _ := a.NameServers(ctx) // The request for the route has needed them, too.
	for _, addr := range nameServers {
		a.ConnectAhead(ctx, addr)
	}
	done, _, err := a.ChangeAll(ctx, "delete topic "+topic, masters, t.IsWhole(), &remoting.Command{
		Code: protocol.DeleteTopicInBroker, Header: header.Of(&protocol.TopicHeader{Topic: topic}),
	})
	if err != nil {
		return done, err
	}
	left := protocol.TopicRouteData{QueueDatas: slices.DeleteFunc(old.QueueDatas, func(q protocol.QueueData) bool {
		return slices.ContainsFunc(masters, func(b admin.Broker) bool { return b.Name == q.BrokerName })
	})}
	if err = deleteTopicInNameServers(ctx, a, topic, masters[0].Cluster); err != nil {
		return done, err
	}
	if left.QueueDatas = append(left.QueueDatas, createdAgain(ctx, a, topic, done)...); len(left.QueueDatas) == 0 {
		return done, nil
	}
	// Name servers can only remove the queues of a whole cluster.
	return done, changeRoute(ctx, a, "restore the route of topic "+topic, topic, &remoting.Command{
		Code: protocol.RegisterTopicInNameServer, Header: header.Of(&protocol.RegisterTopicInNameServerRequest{Topic: topic}),
		Body: javajson.Marshal(&left, javajson.Bare),
	})
}

// checkKeepsNumbers returns an error if a deletion at one master would take queues away from a numbered topic that stays at
// others. Only the sender of a deletion knows that, because each master sees just its own part.
func checkKeepsNumbers(
	ctx context.Context, a *admin.Conn, t admin.Target, topic string, old *protocol.TopicRouteData, masters []admin.Broker,
) error {
	staysThere := func(q protocol.QueueData) bool { return q.BrokerName != masters[0].Name }
	if t.IsWhole() || !slices.ContainsFunc(old.QueueDatas, staysThere) {
		return nil
	}
	config, err := TopicConfigAt(ctx, a, masters[0].Addr, topic)
	if err != nil || !protocol.IsNumbered(config.Attributes) { // After an error, the deletion reports what is wrong.
		return nil
	}
	return admin.Invalid("topic %s: %v, so it cannot be deleted at %s alone. %s", topic, protocol.ErrNumbered, masters[0].Name, protocol.NumberedRemedy)
}

// createdAgain returns the queues of the masters that have a topic again after its deletion. They may have registered these queues before the
// name servers removed the route, and would repeat that only with their next periodic registration.
func createdAgain(ctx context.Context, a *admin.Conn, topic string, masters []admin.Broker) (queues []protocol.QueueData) {
	configs, _ := admin.Each("ask for topic "+topic, masters, func(b admin.Broker) (*protocol.TopicConfig, error) {
		return TopicConfigAt(ctx, a, b.Addr, topic) // usually fails, because the topic is gone
	})
	for i, c := range configs {
		if c != nil {
			a.Notice("a client has created topic %s again at %s", topic, masters[i].Name)
			queues = append(queues, protocol.QueueData{
				BrokerName: masters[i].Name, ReadQueueNums: c.ReadQueueNums, WriteQueueNums: c.WriteQueueNums, Perm: c.Perm, TopicSysFlag: c.TopicSysFlag,
			})
		}
	}
	return queues
}

func deleteTopicInNameServers(ctx context.Context, a *admin.Conn, topic, cluster string) error {
	return changeRoute(ctx, a, "delete topic "+topic, topic, &remoting.Command{
		Code:   protocol.DeleteTopicInNameServer,
		Header: header.Of(&protocol.DeleteTopicInNameServerRequest{Topic: topic, ClusterName: cluster}),
	})
}

// changeRoute changes the route of a topic in all name servers that respond. The others most likely do not run. When they start, the brokers
// register the topics that they have then.
func changeRoute(ctx context.Context, a *admin.Conn, op, topic string, req *remoting.Command) error {
	err := a.ChangeNameServers(ctx, op, req)
	failure, ok := errors.AsType[*admin.PartialError](err)
	if _, refused := errors.AsType[*protocol.Error](err); !ok || refused || len(failure.Done) == 0 || ctx.Err() != nil {
		return err
	}
	a.Notice("no response from %s. A name server that runs may return an old route of topic %s until it is restarted", strings.Join(failure.Failed, ", "), topic)
	return nil
}

// TopicConfigs returns a topic's settings at each broker of its route.
func TopicConfigs(ctx context.Context, a *admin.Conn, t admin.Target, topic string) (map[string]*protocol.TopicConfig, error) {
	masters, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	return configsAt(ctx, a, masters, topic)
}

func configsAt(ctx context.Context, a *admin.Conn, masters []admin.Broker, topic string) (map[string]*protocol.TopicConfig, error) {
	results, err := admin.Each("ask for topic "+topic, masters, func(b admin.Broker) (*protocol.TopicConfig, error) {
		return TopicConfigAt(ctx, a, b.Addr, topic)
	})
	configs := map[string]*protocol.TopicConfig{}
	for i, r := range results {
		if r != nil {
			configs[masters[i].Name] = r
		}
	}
	return configs, err
}

// TopicConfigAt returns the settings at one broker. Brokers of 4.x only have a request for all topics.
func TopicConfigAt(ctx context.Context, a *admin.Conn, addr, topic string) (*protocol.TopicConfig, error) {
	resp, err := a.Ask(ctx, addr, &remoting.Command{
		Code: protocol.GetTopicConfig, Header: header.Of(&protocol.TopicHeader{Topic: topic}),
	})
	if err == nil {
		cfg, err := admin.Read[protocol.TopicConfigAndMapping](resp, "topic "+topic)
		if err != nil {
			return nil, err
		}
		return &cfg.TopicConfig, nil
	}
	if !admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return nil, err
	}
	if resp, err = a.Ask(ctx, addr, &remoting.Command{Code: protocol.GetAllTopicConfig}); err != nil {
		return nil, err
	}
	all, err := admin.Read[protocol.TopicConfigWrapper](resp, "the topics")
	if err != nil {
		return nil, err
	}
	if cfg := all.TopicConfigTable[topic]; cfg != nil {
		return cfg, nil
	}
	return nil, admin.ErrNoTopic
}

// TopicStats returns the offsets and times of all queues of a topic. If some brokers
// failed, the result contains the responses of the others.
func TopicStats(ctx context.Context, a *admin.Conn, t admin.Target, topic string) (map[protocol.MessageQueue]protocol.TopicOffset, error) {
	masters, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	results, err := admin.Each("ask for the queues of topic "+topic, masters, func(b admin.Broker) (*protocol.TopicStats, error) {
		req := &remoting.Command{
			Code: protocol.GetTopicStatsInfo, Header: header.Of(&protocol.TopicHeader{Topic: topic}),
		}
		return admin.Fetch[protocol.TopicStats](ctx, a, b.Addr, req, "the queues of topic "+topic)
	})
	queues := map[protocol.MessageQueue]protocol.TopicOffset{}
	for _, r := range results {
		if r != nil {
			maps.Copy(queues, r.OffsetTable)
		}
	}
	return queues, err
}

// TopicGroups returns the consumer groups of a topic, sorted: those that subscribe to it
// now and those with progress in it. It fails if the user may not see all of them, so that no check overlooks a group.
func TopicGroups(ctx context.Context, a *admin.Conn, t admin.Target, topic string) ([]string, error) {
	return allGroups(ctx, a, t, protocol.TopicGroupsHeader{Topic: topic})
}

// AwaitedGroups is like TopicGroups, but also has the groups with deliver.to=all whose members have all departed.
func AwaitedGroups(ctx context.Context, a *admin.Conn, t admin.Target, topic string) ([]string, error) {
	return allGroups(ctx, a, t, protocol.TopicGroupsHeader{Topic: topic, Departed: true})
}

func allGroups(ctx context.Context, a *admin.Conn, t admin.Target, h protocol.TopicGroupsHeader) ([]string, error) {
	lists, err := groupLists(ctx, a, t, h)
	if err == nil && slices.ContainsFunc(lists, func(l *protocol.GroupList) bool { return l != nil && l.Incomplete }) {
		err = hiddenGroups(h.Topic)
	}
	return groupsIn(lists), err
}

func hiddenGroups(topic string) error {
	return protocol.Errorf(protocol.NoPermission, "groups outside of your namespace also read topic %s: ask an administrator", topic)
}

// DepartedBacklogs returns what waits in a topic at one broker only for departed members of groups with deliver.to=all.
// That is no part of their lag. It fails like TopicGroups.
func DepartedBacklogs(ctx context.Context, a *admin.Conn, b admin.Broker, topic string) ([]protocol.DepartedBacklog, error) {
	req := &remoting.Command{Code: protocol.QueryTopicConsumeByWho, Header: header.Of(&protocol.TopicGroupsHeader{Topic: topic, Departed: true})}
	list, err := admin.Fetch[protocol.GroupList](ctx, a, b.Addr, req, "the groups of topic "+topic)
	if err != nil {
		return nil, err
	}
	if list.Incomplete {
		return nil, hiddenGroups(topic)
	}
	return list.Departed, nil
}

// VisibleTopicGroups is like TopicGroups, but leaves out the groups that the user may not see.
func VisibleTopicGroups(ctx context.Context, a *admin.Conn, t admin.Target, topic string) ([]string, error) {
	lists, err := groupLists(ctx, a, t, protocol.TopicGroupsHeader{Topic: topic})
	return groupsIn(lists), err
}

func groupsIn(lists []*protocol.GroupList) (groups []string) {
	for _, l := range lists {
		if l != nil {
			groups = append(groups, l.GroupList...)
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

// groupLists returns the consumer groups of a topic at each broker, and nil for a broker that has failed.
func groupLists(ctx context.Context, a *admin.Conn, t admin.Target, h protocol.TopicGroupsHeader) ([]*protocol.GroupList, error) {
	topic := h.Topic
	masters, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	return admin.Each("ask for the groups of topic "+topic, masters, func(b admin.Broker) (*protocol.GroupList, error) {
		req := &remoting.Command{Code: protocol.QueryTopicConsumeByWho, Header: header.Of(&h)}
		return admin.Fetch[protocol.GroupList](ctx, a, b.Addr, req, "the groups of topic "+topic)
	})
}
