// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNoTopic is wrapped by the error about a topic that no broker has.
var ErrNoTopic = errors.New("the topic does not exist")

// MissingError is returned for a topic or consumer group that does not exist at the brokers of a Target.
type MissingError struct {
	What, Name string // "topic" or "group", and its name
	Elsewhere  string // where it is, "" for nowhere
	Err        error  // ErrNoTopic or ErrNoGroup
}

// Error names what is missing.
func (e *MissingError) Error() string {
	if e.Elsewhere != "" {
		return e.What + " " + e.Name + " does not exist at the selected brokers, only at " + e.Elsewhere
	}
	return e.What + " " + e.Name + ": " + e.Err.Error()
}

// Unwrap returns ErrNoTopic or ErrNoGroup.
func (e *MissingError) Unwrap() error { return e.Err }

// Topics returns the sorted names of all topics, including retry, dead-letter and system topics.
func (a *Admin) Topics(ctx context.Context) ([]string, error) {
	return a.topicList(ctx, "ask for the topics", &remoting.Command{Code: protocol.GetAllTopicListFromNameServer})
}

// TopicsOf returns the topics of one cluster.
func (a *Admin) TopicsOf(ctx context.Context, cluster string) ([]string, error) {
	return a.topicList(ctx, "ask for the topics of cluster "+cluster, &remoting.Command{
		Code:   protocol.GetTopicsByCluster,
		Header: header.Of(&protocol.TopicsByClusterRequest{Cluster: cluster}),
	})
}

// OwnTopics returns the topics that applications created, of one cluster or, if cluster is "", of all.
func (a *Admin) OwnTopics(ctx context.Context, cluster string) ([]string, error) {
	info, err := a.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	var all []string
	if cluster == "" {
		all, err = a.Topics(ctx)
	} else if _, err = mastersOf(info, Target{Cluster: cluster}); err == nil {
		all, err = a.TopicsOf(ctx, cluster)
	}
	return slices.DeleteFunc(all, func(topic string) bool { return ofSystem(topic, info) }), err
}

// ofSystem reports whether a topic belongs to the system or to a group.
func ofSystem(topic string, info *protocol.ClusterInfo) bool {
	if protocol.IsSystemTopic(topic) || strings.HasPrefix(topic, "RMQ_SYS_") || protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic) {
		return true
	}
	if _, ok := info.BrokerAddrTable[topic]; ok {
		return true
	}
	for cluster := range info.ClusterAddrTable {
		if topic == cluster || topic == protocol.ReplyTopic(cluster) {
			return true
		}
	}
	return false
}

func (a *Admin) topicList(ctx context.Context, op string, req *remoting.Command) ([]string, error) {
	resp, err := a.askNameServer(ctx, req)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", op, err)
	}
	topics, err := read[protocol.TopicList](resp, "the topics")
	if err != nil {
		return nil, err
	}
	slices.Sort(topics.TopicList)
	return slices.Compact(topics.TopicList), nil
}

// TopicRoute returns the route of a topic. The error is ErrNoTopic if no broker has it.
func (a *Admin) TopicRoute(ctx context.Context, topic string) (*protocol.TopicRouteData, error) {
	data, err := route.Fetch(ctx, a.servers, topic)
	missing := isCode(err, protocol.TopicNotExist)
	if err == nil || missing {
		a.noticeAbsent(ctx)
	}
	if missing {
		return nil, &MissingError{What: "topic", Name: topic, Err: ErrNoTopic}
	}
	return data, err
}

// SetTopic creates a topic on all masters of the target, or replaces its settings. Attributes are changes ("+key",
// "-key"). It returns the brokers that applied the change, also if others failed.
func (a *Admin) SetTopic(ctx context.Context, t Target, cfg *protocol.TopicConfig) ([]Broker, error) {
	if err := checkTopic(cfg); err != nil {
		return nil, err
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	return a.setTopicAtAll(ctx, masters, cfg)
}

func (a *Admin) setTopicAtAll(ctx context.Context, masters []Broker, cfg *protocol.TopicConfig) ([]Broker, error) {
	order := a.orderConfOf(ctx, cfg.TopicName)
	done, _, err := a.changeAll(ctx, "set topic "+cfg.TopicName, masters, false, topicRequest(cfg))
	a.awaitRoute(ctx, cfg, done)
	if failed := order.follow(ctx, done, func(Broker) int32 { return cfg.WriteQueueNums }, false); failed != nil {
		err = errors.Join(err, failed)
	}
	return done, err
}

// AddTopic creates a topic on the masters of the target that do not have it. If another master has it with a different number of
// queues, it changes nothing and returns an error.
func (a *Admin) AddTopic(ctx context.Context, t Target, cfg *protocol.TopicConfig) error {
	if err := checkTopic(cfg); err != nil {
		return err
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return err
	}
	old, err := a.TopicRoute(ctx, cfg.TopicName)
	if errors.Is(err, ErrNoTopic) {
		old = &protocol.TopicRouteData{}
	} else if err != nil {
		return err
	}
	var missing []Broker
	windowed := route.New(cfg.TopicName, old).Dedup
	for _, b := range masters {
		i := slices.IndexFunc(old.QueueDatas, func(q protocol.QueueData) bool { return q.BrokerName == b.Name })
		if i < 0 && windowed { // it stays on its groups
			continue
		} else if i < 0 {
			missing = append(missing, b)
		} else if q := old.QueueDatas[i]; q.ReadQueueNums != cfg.ReadQueueNums || q.WriteQueueNums != cfg.WriteQueueNums {
			return invalid("topic %s exists at %s with %d queues, not %d: 'goddard topic expand' and 'shrink' change their number",
				cfg.TopicName, b.Name, q.WriteQueueNums, cfg.WriteQueueNums)
		}
	}
	_, err = a.setTopicAtAll(ctx, missing, cfg)
	return err
}

const (
	routeWait = 3 * time.Second
	routeGap  = 10 * time.Millisecond
)

// awaitRoute waits until name servers return the new route, so that the next command finds it. If that takes too long,
// it returns: the change is complete nevertheless.
func (a *Admin) awaitRoute(ctx context.Context, cfg *protocol.TopicConfig, brokers []Broker) {
	ctx, cancel := context.WithTimeout(ctx, routeWait)
	defer cancel()
	for !a.routeTells(ctx, cfg, brokers) {
		select {
		case <-time.After(routeGap):
		case <-ctx.Done():
			return
		}
	}
}

func (a *Admin) routeTells(ctx context.Context, cfg *protocol.TopicConfig, brokers []Broker) bool {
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
		return invalid("topic %s: %d queues for reading and %d for writing: there must be at least one of each",
			cfg.TopicName, cfg.ReadQueueNums, cfg.WriteQueueNums)
	case !protocol.ValidPerm(cfg.Perm):
		return invalid("topic %s: permission %d: 2 is write, 4 read, 6 both", cfg.TopicName, cfg.Perm)
	}
	return checkDedup(cfg)
}

func (a *Admin) setTopicAt(ctx context.Context, b *Broker, cfg *protocol.TopicConfig) error {
	_, err := a.changeMaster(ctx, b, topicRequest(cfg))
	return err
}

func topicRequest(cfg *protocol.TopicConfig) *remoting.Command {
	flag := cfg.TopicSysFlag
	return &remoting.Command{
		Code: protocol.UpdateAndCreateTopic,
		Header: header.Of(&protocol.CreateTopicHeader{
			Topic: cfg.TopicName, DefaultTopic: protocol.TopicDefault,
			ReadQueueNums: cfg.ReadQueueNums, WriteQueueNums: cfg.WriteQueueNums, Perm: cfg.Perm,
			TopicFilterType: string(cmp.Or(cfg.TopicFilterType, protocol.SingleTag)),
			TopicSysFlag:    &flag, Order: cfg.Order, Attributes: attributeChanges(cfg.Attributes),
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
		parts = append(parts, key+"="+changes[key])
	}
	return strings.Join(parts, ",")
}

// DeleteTopic removes a topic from all masters of the target, and then their queues from its route in the name servers, which
// do not notice that a broker no longer has a topic. If a master does not delete it and no deletion is recorded, name servers are left alone: the
// topic still exists. The error is ErrNoTopic when no broker has the topic.
func (a *Admin) DeleteTopic(ctx context.Context, t Target, topic string) ([]Broker, error) {
	old, err := a.TopicRoute(ctx, topic)
	if errors.Is(err, ErrNoTopic) && len(a.topicWithoutMaster(ctx, t, topic)) > 0 {
		old, err = new(protocol.TopicRouteData), nil
	}
	if err != nil {
		return nil, err
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	done, _, err := a.changeAll(ctx, "delete topic "+topic, masters, t.isWhole(), &remoting.Command{
		Code: protocol.DeleteTopicInBroker, Header: header.Of(&protocol.TopicHeader{Topic: topic}),
	})
	if err != nil {
		return done, err
	}
	left := protocol.TopicRouteData{QueueDatas: slices.DeleteFunc(old.QueueDatas, func(q protocol.QueueData) bool {
		return slices.ContainsFunc(masters, func(b Broker) bool { return b.Name == q.BrokerName })
	})}
	if err = a.deleteTopicInNameServers(ctx, topic, masters[0].Cluster); err != nil || len(left.QueueDatas) == 0 {
		return done, err
	}
	// Name servers can only remove the queues of a whole cluster.
	return done, a.changeRoute(ctx, "restore the route of topic "+topic, topic, &remoting.Command{
		Code: protocol.RegisterTopicInNameServer, Header: header.Of(&protocol.RegisterTopicInNameServerRequest{Topic: topic}),
		Body: javajson.Marshal(&left, javajson.Bare),
	})
}

// nameServer is the address of a name server, for each.
type nameServer string

func (n nameServer) String() string { return "name server " + string(n) }

func (a *Admin) deleteTopicInNameServers(ctx context.Context, topic, cluster string) error {
	return a.changeRoute(ctx, "delete topic "+topic, topic, &remoting.Command{
		Code:   protocol.DeleteTopicInNameServer,
		Header: header.Of(&protocol.DeleteTopicInNameServerRequest{Topic: topic, ClusterName: cluster}),
	})
}

// changeRoute changes the route of a topic in all name servers that respond. The others most likely do not run. When they start, the brokers
// register the topics that they have then.
func (a *Admin) changeRoute(ctx context.Context, op, topic string, req *remoting.Command) error {
	err := a.changeNameServers(ctx, op, req)
	failure, ok := errors.AsType[*PartialError](err)
	if _, refused := errors.AsType[*protocol.Error](err); !ok || refused || len(failure.Done) == 0 || ctx.Err() != nil {
		return err
	}
	if a.notice != nil {
		a.notice(fmt.Sprintf("no response from %s. A name server that runs may return an old route of topic %s until it is restarted", strings.Join(failure.Failed, ", "), topic))
	}
	return nil
}

// TopicConfigs returns a topic's settings at each broker of its route.
func (a *Admin) TopicConfigs(ctx context.Context, t Target, topic string) (map[string]*protocol.TopicConfig, error) {
	masters, err := a.mastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	results, err := each("ask for topic "+topic, masters, func(b Broker) (*protocol.TopicConfig, error) {
		return a.topicConfigAt(ctx, b.Addr, topic)
	})
	configs := map[string]*protocol.TopicConfig{}
	for i, r := range results {
		if r != nil {
			configs[masters[i].Name] = r
		}
	}
	return configs, err
}

// topicConfigAt returns the settings at one broker. Brokers of 4.x only have a request for all topics.
func (a *Admin) topicConfigAt(ctx context.Context, addr, topic string) (*protocol.TopicConfig, error) {
	resp, err := a.ask(ctx, addr, &remoting.Command{
		Code: protocol.GetTopicConfig, Header: header.Of(&protocol.TopicHeader{Topic: topic}),
	})
	if err == nil {
		cfg, err := read[protocol.TopicConfigAndMapping](resp, "topic "+topic)
		if err != nil {
			return nil, err
		}
		return &cfg.TopicConfig, nil
	}
	if !isCode(err, protocol.RequestCodeNotSupported) {
		return nil, err
	}
	if resp, err = a.ask(ctx, addr, &remoting.Command{Code: protocol.GetAllTopicConfig}); err != nil {
		return nil, err
	}
	all, err := read[protocol.TopicConfigWrapper](resp, "the topics")
	if err != nil {
		return nil, err
	}
	if cfg := all.TopicConfigTable[topic]; cfg != nil {
		return cfg, nil
	}
	return nil, ErrNoTopic
}

// TopicStats returns the offsets and times of all queues of a topic. If some brokers
// failed, the result contains the responses of the others.
func (a *Admin) TopicStats(ctx context.Context, t Target, topic string) (map[protocol.MessageQueue]protocol.TopicOffset, error) {
	masters, err := a.mastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	results, err := each("ask for the queues of topic "+topic, masters, func(b Broker) (*protocol.TopicStats, error) {
		resp, err := a.ask(ctx, b.Addr, &remoting.Command{
			Code: protocol.GetTopicStatsInfo, Header: header.Of(&protocol.TopicHeader{Topic: topic}),
		})
		if err != nil {
			return nil, err
		}
		return read[protocol.TopicStats](resp, "the queues of topic "+topic)
	})
	queues := map[protocol.MessageQueue]protocol.TopicOffset{}
	for _, r := range results {
		if r != nil {
			maps.Copy(queues, r.OffsetTable)
		}
	}
	return queues, err
}

// mastersOfTopic returns the brokers of the target that have a topic: masters, or a slave where there is no master. It is an
// error if there is none, or if the target does not exist.
func (a *Admin) mastersOfTopic(ctx context.Context, t Target, topic string) ([]Broker, error) {
	data, err := a.TopicRoute(ctx, topic)
	if err != nil {
		return nil, err
	}
	var brokers []Broker
	for _, b := range route.New(topic, data).Brokers {
		if addr := a.readAddr(b); addr != "" {
			brokers = append(brokers, Broker{Cluster: b.Cluster, Name: b.Name, Addr: addr})
		}
	}
	if len(brokers) == 0 {
		return nil, fmt.Errorf("topic %s: none of its brokers is registered", topic)
	}
	var chosen []Broker
	var others []string
	for _, b := range brokers {
		if t.has(b) {
			chosen = append(chosen, b)
		} else {
			others = append(others, b.Name)
		}
	}
	if len(chosen) == 0 {
		if _, err := a.Masters(ctx, t); err != nil { // the target does not exist
			return nil, err
		}
		return nil, &MissingError{What: "topic", Name: topic, Elsewhere: strings.Join(others, ", "), Err: ErrNoTopic}
	}
	return chosen, nil
}

// TopicGroups returns the consumer groups of a topic, sorted: those that subscribe to it
// now and those with progress in it.
func (a *Admin) TopicGroups(ctx context.Context, t Target, topic string) ([]string, error) {
	masters, err := a.mastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	results, err := each("ask for the groups of topic "+topic, masters, func(b Broker) (*protocol.GroupList, error) {
		resp, err := a.ask(ctx, b.Addr, &remoting.Command{
			Code: protocol.QueryTopicConsumeByWho, Header: header.Of(&protocol.TopicHeader{Topic: topic}),
		})
		if err != nil {
			return nil, err
		}
		return read[protocol.GroupList](resp, "the groups of topic "+topic)
	})
	var groups []string
	for _, r := range results {
		if r != nil {
			groups = append(groups, r.GroupList...)
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups), err
}
