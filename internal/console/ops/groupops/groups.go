// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type groupsQuery struct {
	Text  string `json:"q" doc:"return only groups whose name contains all words of this text, ignoring case"`
	State string `json:"state" enum:"all|behind|faulty|system" doc:"which groups to return; behind means groups with unread messages, and faulty means stopped, stuck, idle or too slow groups; only system returns system groups; default: all"`
	Sort  string `json:"sort" enum:"name|lag|rate|oldest|members|deadLetters" doc:"column by which the list is sorted; default: lag"`
	api.Ordering
	api.Paging
}

type GroupList struct {
	api.PageInfo
	Query  groupsQuery `json:"-"`
	Groups []GroupRow  `json:"groups" doc:"consumer groups on this page"`
}

type GroupRow struct {
	Name     string   `json:"name" doc:"name of the consumer group"`
	Lag      int64    `json:"unreadMessages" doc:"lag: number of messages that the group has not consumed yet"`
	InFlight *int64   `json:"inFlightMessages,omitempty" doc:"number of messages that members have received but not yet acknowledged; present only for POP consumption"`
	Behind   float64  `json:"behindSeconds" doc:"age of the oldest unread message, in seconds; 0 if there is none or the age is unknown"`
	Rate     float64  `json:"consumedPerSecond" doc:"messages that the group consumes per second"`
	Topics   []string `json:"topics" doc:"topics in which the group has offsets, without its retry topic"`
	Dead     int64    `json:"deadLetters" doc:"number of dead letters of the group, including those that were resent"`
	Open     int64    `json:"deadLettersNotResent" doc:"number of dead letters that have not been resent"`
	Fault    string   `json:"fault,omitempty" doc:"what is wrong with the group; absent if no fault was found"`
	Stopped  bool     `json:"stopped" doc:"true if the group receives no messages because consumption is disabled in its settings"`
	Members  int      `json:"members" doc:"number of connected consumers; -1 if unknown"`
	LaneOf   string   `json:"laneOf,omitempty" doc:"name of the base group; present only if the group is a lane"`
}

// InFlightCount returns the value of InFlight, which must be set.
func (r GroupRow) InFlightCount() int64 { return *r.InFlight }

func GroupRowOf(c *api.Call, name string) GroupRow {
	s := c.Snap
	g := s.Groups[name]
	row := GroupRow{Name: name, Lag: g.Lag, InFlight: g.InFlight, Behind: g.Behind.Seconds(), Rate: g.Rate, Topics: g.Topics, Dead: s.DeadLetters[name], Open: c.OpenLetters(name), Fault: faultOf(c, name), Stopped: g.Stopped, Members: -1}
	row.LaneOf = g.LaneOf
	if row.Topics == nil {
		row.Topics = []string{}
	}
	return row
}

func ListGroups(ctx context.Context, c *api.Call, in *groupsQuery) (*GroupList, error) {
	in.Sort, in.State = cmp.Or(in.Sort, "lag"), cmp.Or(in.State, "all")
	s := c.Snap
	var names []string
	for _, name := range slices.Sorted(maps.Keys(s.Groups)) {
		g := s.Groups[name]
		if naming.IsSystemGroup(name) == (in.State == "system") && naming.Contains(name, in.Text) &&
			(in.State != "behind" || g.Lag > 0) && (in.State != "faulty" || faultOf(c, name) != "") {
			names = append(names, name)
		}
	}
	rows := make([]GroupRow, len(names))
	for i, name := range names {
		rows[i] = GroupRowOf(c, name)
	}
	// Members need a request for each group, so those of all groups are counted only if the order depends on them.
	byMembers := in.Sort == "members"
	if byMembers {
		countMembers(ctx, c, rows)
	}
	api.Sort(c, rows, in.Sort, in.Ordering,
		api.LowestFirst("name", func(g GroupRow) string { return g.Name }),
		api.HighestFirst("lag", func(g GroupRow) int64 { return g.Lag }),
		api.HighestFirst("rate", func(g GroupRow) float64 { return g.Rate }),
		api.HighestFirst("oldest", func(g GroupRow) float64 { return g.Behind }),
		api.HighestFirst("members", func(g GroupRow) int { return g.Members }),
		api.HighestFirst("deadLetters", func(g GroupRow) int64 { return g.Open }),
	)
	list := &GroupList{Query: *in}
	list.Groups, list.PageInfo = api.PageOf(rows, in.Page)
	if !byMembers {
		countMembers(ctx, c, list.Groups)
	}
	return list, nil
}

// countMembers sets the number of members of each group for which a broker responds.
func countMembers(ctx context.Context, c *api.Call, rows []GroupRow) {
	parallel.For(api.MaxParallel, len(rows), func(i int) {
		if members, err := groupadmin.ReadMembers(ctx, c.Admin, c.Target, rows[i].Name); api.SomeResponded(err) {
			rows[i].Members = len(members.Clients)
		}
	})
}

type groupInput struct {
	Name       string `json:"name" need:"true" doc:"name of the new consumer group; it can contain letters, digits and the characters _ - % |"`
	Retries    *int32 `json:"retries" doc:"maximum number of times that a failed message is delivered again before it becomes a dead letter; classic push consumers use their own maxReconsumeTimes instead; default: 16"`
	Orderly    bool   `json:"orderly" doc:"true delivers messages in order to RocketMQ 5 clients; default: false"`
	OrderByKey bool   `json:"orderByKey" doc:"true makes an unacknowledged message hold back only messages with the same key, not its whole queue; it also sets orderly; default: false"`
	Broadcast  bool   `json:"broadcast" doc:"true allows members to consume in broadcasting mode; default: false"`
	LaneOf     string `json:"laneOf" doc:"name of a base group; it makes the new group a lane, which gets some of the messages instead of the base, and begins with the retries and the order of the base"`
	laneInput
}

func CreateGroup(ctx context.Context, c *api.Call, in *groupInput) (*api.DoneWarned, error) {
	cfg := protocol.NewSubscriptionGroupConfig(in.Name)
	cfg.Attributes = map[string]string{}
	if in.LaneOf != "" {
		err := checkBaseRight(c, in.LaneOf)
		if err == nil {
			cfg, err = groupadmin.NewLane(ctx, c.Admin, c.Target, in.Name, in.LaneOf)
		}
		if err != nil {
			return nil, err
		}
	}
	if in.Retries != nil {
		cfg.RetryMaxTimes = *in.Retries
	}
	cfg.ConsumeMessageOrderly = cfg.ConsumeMessageOrderly || in.Orderly || in.OrderByKey
	cfg.ConsumeBroadcastEnable = in.Broadcast
	if in.OrderByKey {
		cfg.Attributes["+"+protocol.AttrOrderBy] = protocol.OrderByKey
	}
	if err := in.addTo(cfg); err != nil {
		return nil, err
	}
	_, err := groupadmin.CreateGroup(ctx, c.Admin, c.Target, cfg)
	if _, exists := errors.AsType[*topicadmin.ExistsError](err); exists {
		return nil, apierror.Invalid("group %s exists already", in.Name)
	}
	if err != nil {
		return nil, err
	}
	return &api.DoneWarned{
		Message: c.Say("Group %s was created.", in.Name), Location: "/groups/" + url.PathEscape(in.Name),
		Warned: c.Warn(safety.SettingRetryLimit(ctx, c.Admin, c.Target, cfg)),
	}, nil
}

type groupChange struct {
	api.GroupName
	Retries *int32 `json:"retries" doc:"maximum number of times that a failed message is delivered again before it becomes a dead letter; classic push consumers use their own maxReconsumeTimes instead; default: unchanged"`
	Enabled string `json:"enabled" enum:"true|false" doc:"the text false stops the delivery of messages to the group, and the text true resumes it; default: unchanged"`
	laneInput
	api.Confirming
}

// edit implements change.EditGroup.Edit.
func (in *groupChange) edit(cfg *protocol.SubscriptionGroupConfig) (*protocol.SubscriptionGroupConfig, error) {
	oldRetries, wasEnabled := cfg.RetryMaxTimes, cfg.ConsumeEnable
	if in.Retries != nil {
		cfg.RetryMaxTimes = *in.Retries
	}
	if in.Enabled != "" {
		cfg.ConsumeEnable = in.Enabled == "true"
	}
	var err error
	cfg.Attributes, err = in.changes(cfg.Attributes)
	if err != nil || (len(cfg.Attributes) == 0 && cfg.RetryMaxTimes == oldRetries && cfg.ConsumeEnable == wasEnabled) {
		return nil, err
	}
	return cfg, nil
}

func ChangeGroup(ctx context.Context, c *api.Call, in *groupChange) (*api.DoneWarned, error) {
	edit := &change.EditGroup{Group: in.Group, Edit: in.edit}
	plan, err := c.Approve(ctx, edit, in.Confirming)
	if err = cmp.Or(checkBaseRight(c, edit.Before.LaneOf()), err); err != nil {
		return nil, err
	}
	old := map[string]any{}
	var limited *protocol.SubscriptionGroupConfig // It is set if the limit of retries changes.
	for broker, next := range edit.Updates {
		before := edit.Before[broker]
		if next.RetryMaxTimes != before.RetryMaxTimes {
			limited = next
		}
		old[broker] = map[string]any{"retries": before.RetryMaxTimes, "enabled": before.ConsumeEnable}
		c.Note("oldValues", old)
	}
	if _, err := plan.Apply(ctx); err != nil {
		return nil, err
	}
	if len(edit.Updates) == 0 {
		return &api.DoneWarned{Message: c.Say("Nothing to change.")}, nil
	}
	done := &api.DoneWarned{Message: c.Say("Group %s was changed.", in.Group)}
	if limited != nil {
		done.Warned = c.Warn(safety.SettingRetryLimit(ctx, c.Admin, c.Target, limited))
	}
	return done, nil
}

type groupRemoval struct {
	api.GroupName
	Offsets bool `json:"offsets" doc:"true also deletes the group's offsets, so a new group with the same name does not continue from them; default: false"`
	api.Confirming
}

func DeleteGroup(ctx context.Context, c *api.Call, in *groupRemoval) (*api.DoneWarned, error) {
	configs, _ := groupadmin.Group(ctx, c.Admin, c.Target, in.Group) // The plan reports a missing group.
	if err := checkBaseRight(c, configs.LaneOf()); err != nil {
		return nil, err
	}
	plan, err := c.Approve(ctx, &change.DeleteGroup{Group: in.Group, Offsets: in.Offsets}, in.Confirming)
	if err != nil {
		return nil, err
	}
	if _, err := plan.Apply(ctx); err != nil {
		return nil, err
	}
	c.Watcher.Resets.Forget(c.Snap.Cluster, in.Group)
	c.Jobs.NoteDeletion(in.Group)
	text := c.Deleted("Group %s was deleted.", in.Group, !protocol.IsPredefinedGroup(in.Group))
	return &api.DoneWarned{Message: text, Location: "/groups", Warned: c.Translate(plan).Costs()}, nil
}
