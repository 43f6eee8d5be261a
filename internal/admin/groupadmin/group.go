// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/kafkaname"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNoGroup is wrapped by the error about a consumer group that no broker has.
var ErrNoGroup = errors.New("the consumer group does not exist")

// GroupConfigs maps broker names to a group's settings there.
type GroupConfigs map[string]*protocol.SubscriptionGroupConfig

// Groups returns all consumer groups of the target, including those of the system.
// If some brokers failed, the result contains the responses of the others.
func Groups(ctx context.Context, a *admin.Conn, t admin.Target) (map[string]GroupConfigs, error) {
	return listGroups(ctx, a, t, "")
}

// listGroups is Groups. For only, see protocol.AllGroupConfigHeader.
func listGroups(ctx context.Context, a *admin.Conn, t admin.Target, only string) (map[string]GroupConfigs, error) {
	return collectGroups(ctx, a, t, func(b admin.Broker) (groupTable, error) { return listGroupsAt(ctx, a, b.Addr, only) })
}

// groupTable holds the settings of the groups of one broker, by group name.
type groupTable = map[string]*protocol.SubscriptionGroupConfig

// collectGroups calls list for each broker of the target, and combines the results.
func collectGroups(
	ctx context.Context, a *admin.Conn, t admin.Target, list func(admin.Broker) (groupTable, error),
) (map[string]GroupConfigs, error) {
	masters, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	results, err := admin.Each("list the groups", masters, list)
	groups := map[string]GroupConfigs{}
	for i, r := range results {
		for name, cfg := range r {
			if groups[name] == nil {
				groups[name] = GroupConfigs{}
			}
			groups[name][masters[i].Name] = cfg
		}
	}
	return groups, err
}

// GroupsAt returns the settings of all groups at one broker. It requests them in parts, because some 40,000 groups exceed
// the size of a response. Brokers of 4.x ignore the fields of the request and return all groups at once.
func GroupsAt(ctx context.Context, a *admin.Conn, addr string) (map[string]*protocol.SubscriptionGroupConfig, error) {
	return listGroupsAt(ctx, a, addr, "")
}

func listGroupsAt(ctx context.Context, a *admin.Conn, addr, only string) (map[string]*protocol.SubscriptionGroupConfig, error) {
	groups := map[string]*protocol.SubscriptionGroupConfig{}
	first, most, version := int32(0), int32(2000), ""
	for starts := 0; starts <= 10; {
		resp, err := a.Ask(ctx, addr, &remoting.Command{Code: protocol.GetAllSubscriptionGroupConfig, Header: header.Of(
			&protocol.AllGroupConfigHeader{GroupSeq: &first, MaxGroupNum: &most, DataVersion: version, Only: only})})
		if err != nil {
			return nil, err
		}
		part, err := admin.Read[protocol.SubscriptionGroupWrapper](resp, "the groups")
		if err != nil {
			return nil, err
		}
		var all protocol.AllGroupConfigResponse
		if err := header.Decode(resp.Fields, &all); err != nil {
			return nil, fmt.Errorf("read the number of groups: %w", err)
		}
		if got := string(javajson.Append(nil, part.DataVersion, javajson.Bare)); got != version {
			clear(groups) // the groups have changed: the broker starts again with the first part
			first, version = 0, got
			starts++
		}
		maps.Copy(groups, part.SubscriptionGroupTable)
		first += int32(len(part.SubscriptionGroupTable))
		if len(part.SubscriptionGroupTable) == 0 || first >= all.TotalGroupNum {
			return groups, nil
		}
	}
	return nil, errors.New("the groups change too often to be read: try again")
}

// Group returns the settings of one group. The error is ErrNoGroup if no broker of the target has it. It requests the list of
// groups, which Goddard reduces to that group, because a request for one group would create it.
func Group(ctx context.Context, a *admin.Conn, t admin.Target, group string) (GroupConfigs, error) {
	groups, err := listGroups(ctx, a, t, group)
	if cfgs := groups[group]; cfgs != nil {
		return cfgs, err
	}
	if err != nil {
		return nil, err
	}
	return nil, &admin.MissingError{What: "group", Name: group, Err: ErrNoGroup}
}

// SetGroup creates a group on all masters of the target, or replaces its settings. It returns the brokers that applied
// the change, also if others failed.
func SetGroup(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.SubscriptionGroupConfig) ([]admin.Broker, error) {
	if err := protocol.CheckGroup(cfg.GroupName); err != nil {
		return nil, err
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	return setGroupAtAll(ctx, a, masters, t.IsWhole(), cfg)
}

func setGroupAtAll(ctx context.Context, a *admin.Conn, masters []admin.Broker, all bool, cfg *protocol.SubscriptionGroupConfig) ([]admin.Broker, error) {
	done, _, err := a.ChangeAll(ctx, "set group "+cfg.GroupName, masters, all, GroupRequest(cfg))
	if len(done) > 0 && cfg.RetryQueueNums <= 0 {
		a.Notice("group %s has no retry queue, so its failed messages become dead letters at once", cfg.GroupName)
	}
	if parent := cfg.Attributes["+lite.bind.topic"]; len(done) > 0 && parent != "" {
		checkParent(ctx, a, cfg.GroupName, parent)
	}
	if source := cfg.Attributes["+"+protocol.AttrLaneFilter]; len(done) > 0 && source != "" {
		noteComparedProperties(a, cfg.GroupName, source)
	}
	if len(done) > 0 && cfg.Attributes["+"+protocol.AttrLanePercent] != "" {
		noteShares(ctx, a, done[0], cfg.GroupName)
	}
	if len(done) > 0 && attr.Group.MayBeIneffective(cfg.Attributes) {
		groups, _ := GroupsAt(ctx, a, done[0].Addr) // the user may lack the right
		if now := groups[cfg.GroupName]; now != nil {
			for _, reason := range attr.Group.Ineffective(now.Attributes) {
				a.Notice("group %s: %s", cfg.GroupName, reason)
			}
		}
	}
	return done, SuggestUpgrade(attr.Group.Explain(err, cfg.Attributes))
}

// SuggestUpgrade adds the remedy to err if a broker has refused a group attribute that this version knows.
func SuggestUpgrade(err error) error {
	if err == nil {
		return nil
	}
	if _, known := attr.Group[protocol.UnsupportedKey(err)]; !known {
		return err
	}
	return fmt.Errorf("%w: upgrade all servers to this version of Goddard, and run 'goddard cluster upgrade finish'", err)
}

// GroupRequest returns the request that creates or changes a group.
func GroupRequest(cfg *protocol.SubscriptionGroupConfig) *remoting.Command {
	return &remoting.Command{Code: protocol.UpdateAndCreateSubscriptionGroup, Body: javajson.Append(nil, cfg, javajson.Bare)}
}

// DeleteGroup removes a group from all masters of the target, with its progress if
// offsets is set, and its retry topic. Its dead-letter topic is removed only when it is empty.
func DeleteGroup(ctx context.Context, a *admin.Conn, t admin.Target, group string, offsets bool) ([]admin.Broker, error) {
	configs, err := Group(ctx, a, t, group)
	if errors.Is(err, ErrNoGroup) {
		return nil, err
	}
	isLane := configs.LaneOf() != ""
	if isLane {
		if err := checkLaneDeletion(ctx, a, t, group); err != nil {
			return nil, err
		}
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	done, d, err := a.ChangeAll(ctx, "delete group "+group, masters, t.IsWhole(), &remoting.Command{
		Code:   protocol.DeleteSubscriptionGroup,
		Header: header.Of(&protocol.DeleteGroupHeader{GroupName: group, CleanOffset: offsets, RemoveOffset: offsets}),
	})
	if err == nil && protocol.IsLMQ(group) && !offsets {
		a.Notice("a group of light message queues stays listed while it has offsets: delete the offsets, too")
	}
	if err == nil && d.Position != "" && (len(done) < len(masters) || len(a.Absent(t)) > 0) {
		return done, nil // each master removes the retry topic with the group. An empty dead-letter topic stays
	}
	if err != nil && len(done) == 0 { // the group still exists, and needs its retry topic
		return nil, err
	}
	errs := []error{err}
	var topics []string
	// The masters delete the retry topic of a lane when its retries have gone to the base. The name of a light group can be
	// invalid for a topic, and name servers answer a repeated question for a retry topic even if it does not exist.
	if retries := protocol.RetryTopic(group); !isLane && protocol.CheckTopic(retries) == nil {
		topics = append(topics, retries)
	}
	dead, err := topicadmin.Spans(ctx, a, t, protocol.DeadLetterTopic(group))
	switch letters := (DeadLetters{Spans: dead}); {
	case err != nil && !errors.Is(err, admin.ErrNoTopic):
		errs = append(errs, err)
	case err == nil && letters.Count() == 0:
		topics = append(topics, protocol.DeadLetterTopic(group))
	}
	for _, topic := range topics {
		if _, err := topicadmin.DeleteTopic(ctx, a, t, topic); err != nil && !errors.Is(err, admin.ErrNoTopic) {
			errs = append(errs, err)
		}
	}
	return done, errors.Join(errs...)
}

// Progress returns the committed offsets of a group by queue. If some
// brokers failed, the result contains the responses of the others.
func Progress(ctx context.Context, a *admin.Conn, t admin.Target, group string) (map[protocol.MessageQueue]protocol.OffsetWrapper, error) {
	return SummedProgress(ctx, a, t, group, 0)
}

// ConsumeStats returns the offsets of a group and its rate, in one topic or, if topic is "", in all of them. If some
// brokers failed, the result contains the responses of the others.
func ConsumeStats(ctx context.Context, a *admin.Conn, t admin.Target, group, topic string) (*protocol.ConsumeStats, error) {
	return consumeStats(ctx, a, t, &protocol.ConsumeStatsHeader{ConsumerGroup: group, Topic: topic})
}

// Backlog is ConsumeStats for all topics, with estimates of the unread messages that the filters of the group select. Only Goddard's
// brokers estimate, and only while the group has members. For maxLight, see SummedProgress.
func Backlog(
	ctx context.Context, a *admin.Conn, t admin.Target, group string, maxLight int32,
) (*protocol.ConsumeStats, error) {
	h := protocol.ConsumeStatsHeader{ConsumerGroup: group, Estimate: true, MaxLight: maxLight}
	return consumeStats(ctx, a, t, &h)
}

// AtStake is like Backlog, but has all that the group can lose: also what waits for its departed members, and in topics to
// which no member subscribes now.
func AtStake(ctx context.Context, a *admin.Conn, t admin.Target, group string, maxLight int32) (*protocol.ConsumeStats, error) {
	return consumeStats(ctx, a, t, &protocol.ConsumeStatsHeader{ConsumerGroup: group, Estimate: true, MaxLight: maxLight, Stored: true})
}

func consumeStats(ctx context.Context, a *admin.Conn, t admin.Target, h *protocol.ConsumeStatsHeader) (*protocol.ConsumeStats, error) {
	masters, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	h.Unstarted = true
	results, err := admin.Each("ask for the progress of group "+h.ConsumerGroup, masters, func(b admin.Broker) (*protocol.ConsumeStats, error) {
		return askProgress(ctx, a, b, h)
	})
	all := &protocol.ConsumeStats{OffsetTable: map[protocol.MessageQueue]protocol.OffsetWrapper{}}
	for _, r := range results {
		if r != nil {
			maps.Copy(all.OffsetTable, r.OffsetTable)
			all.ConsumeTps += r.ConsumeTps
		}
	}
	return all, err
}

// ProgressAt returns the committed offsets of a group at one broker: in one topic, or in all of them if topic is "".
func ProgressAt(ctx context.Context, a *admin.Conn, b admin.Broker, group, topic string) (*protocol.ConsumeStats, error) {
	return askProgress(ctx, a, b, &protocol.ConsumeStatsHeader{ConsumerGroup: group, Topic: topic})
}

func askProgress(ctx context.Context, a *admin.Conn, b admin.Broker, h *protocol.ConsumeStatsHeader) (*protocol.ConsumeStats, error) {
	req := &remoting.Command{Code: protocol.GetConsumeStats, Header: header.Of(h)}
	return admin.Fetch[protocol.ConsumeStats](ctx, a, b.Addr, req, "the progress of group "+h.ConsumerGroup)
}

// ReadMembers returns the connected clients of a group by client id, and their subscriptions. It is no error if there are
// none.
func ReadMembers(ctx context.Context, a *admin.Conn, t admin.Target, group string) (*Members, error) {
	masters, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	results, err := admin.Each("ask for the members of group "+group, masters, func(b admin.Broker) (*protocol.ConsumerConnection, error) {
		return MembersAt(ctx, a, b, group)
	})
	members := &Members{Clients: map[string]protocol.Connection{}, Subscriptions: map[string]*protocol.SubscriptionData{}, Brokers: map[string]admin.Broker{}}
	for i, r := range results {
		if r == nil {
			continue
		}
		members.masters = append(members.masters, masters[i])
		members.Model, members.Type, members.From = r.MessageModel, r.ConsumeType, r.ConsumeFromWhere
		for _, c := range r.ConnectionSet {
			members.Clients[c.ClientID], members.Brokers[c.ClientID] = c, masters[i]
		}
		maps.Copy(members.Subscriptions, r.SubscriptionTable)
	}
	return members, err
}

// MembersAt returns the clients of a group that are connected to one broker, nil if there are none.
func MembersAt(ctx context.Context, a *admin.Conn, b admin.Broker, group string) (*protocol.ConsumerConnection, error) {
	resp, err := a.Ask(ctx, b.Addr, &remoting.Command{
		Code: protocol.GetConsumerConnectionList, Header: header.Of(&protocol.ConsumerGroupHeader{ConsumerGroup: group}),
	})
	if admin.IsCode(err, protocol.ConsumerNotOnline) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	members, err := admin.Read[protocol.ConsumerConnection](resp, "the members of group "+group)
	if _, ofKafka := resp.Fields.Get(kafkaname.MembersField); ofKafka && err == nil {
		for i := range members.ConnectionSet {
			members.ConnectionSet[i].Language = LanguageKafka
		}
	}
	return members, err
}

// Members holds the connected clients of a group.
type Members struct {
	Clients       map[string]protocol.Connection
	Subscriptions map[string]*protocol.SubscriptionData
	Model         protocol.MessageModel
	Type          protocol.ConsumeType
	From          protocol.ConsumeFromWhere

	Brokers map[string]admin.Broker // a broker that each client is connected to

	masters []admin.Broker // has the brokers that list a member
}
