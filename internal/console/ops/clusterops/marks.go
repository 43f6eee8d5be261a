// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

// A mark shows in a chart when something has happened that may explain its lines. Marks are not stored. Elections and
// restarts come from the events of the servers, and offset resets and changes of settings from their audit logs. A user
// gets only the marks whose source the user may read.
//
// Pages ask for the marks in a request of their own, so that a server which does not respond delays no chart.

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/events/sentence"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	maxMarks       = 200
	maxMarkSources = 2000            // entries that are read from the audit logs; a reset has one for each queue
	sameMarkWithin = 5 * time.Second // equal marks within this time are one change at several servers or queues
)

// These are the kinds of marks.
const (
	markElection = "election"
	markServer   = "server"
	markReset    = "reset"
	markSetting  = "setting"
)

// These are the actions in the audit log that become marks. All but actionReload are names of a broker's routes.
const (
	actionReset       = "reset offset"
	actionClone       = "clone offset"
	actionSet         = "update broker config"
	actionUnset       = "unset broker config"
	actionReload      = "reload settings"
	actionPurge       = "purge topic"
	actionTopic       = "update topic"
	actionGroup       = "update group"
	actionDefinitions = "apply definitions"
)

type marksQuery struct {
	api.ChartQuery
	Topic string `json:"topic" doc:"adds the changes of this topic, and leaves out the resets in other topics"`
	Group string `json:"group" doc:"adds the changes of this consumer group, and leaves out the resets of other groups"`
}

// concerns reports whether the query selects a reset of the offsets of a group in a topic.
func (q *marksQuery) concerns(group, topic string) bool {
	return (q.Group == "" || q.Group == group) && (q.Topic == "" || q.Topic == topic)
}

// MarkList has the marks of a period.
type MarkList struct {
	Marks []Mark `json:"marks" doc:"at most 200 marks that the user may see, the newest first"`
	Note  string `json:"note,omitempty" doc:"why marks may be missing, for people; absent if the list is complete"`
}

// Mark is something that has happened at a time.
type Mark struct {
	Time    time.Time `json:"time" doc:"time at which it happened"`
	Kind    string    `json:"kind" enum:"election|server|reset|setting" doc:"what happened; server is a start, stop or failure, and reset also a purge"`
	Text    string    `json:"text" doc:"description for people"`
	User    string    `json:"user,omitempty" doc:"user who made the change; absent if unknown"`
	Servers []string  `json:"servers,omitempty" doc:"addresses of the servers that recorded it; absent for a reset"`
}

// markSource is what one source has returned.
type markSource struct {
	marks []Mark
	more  bool  // it has older marks
	err   error // why it lacks the marks of some servers
}

// ListMarks returns the marks for the charts of a period.
func ListMarks(ctx context.Context, c *api.Call, in *marksQuery) (*MarkList, error) {
	span, err := in.Span()
	if err != nil {
		return nil, err
	}
	since := span.Start(time.Now())
	until := since.Add(span.Length())
	var elections, restarts, changes markSource
	if c.User.Namespace == "" { // A confined user may read neither events nor the audit log.
		var asking sync.WaitGroup
		asking.Go(func() { elections = eventMarks(ctx, c, events.Election, markElection, since, until) })
		asking.Go(func() { restarts = eventMarks(ctx, c, events.Server, markServer, since, until) })
		if c.User.Role.May(account.Manager) {
			changes = auditMarks(ctx, c, in, since, until)
		}
		asking.Wait()
	}
	all := slices.Concat(elections.marks, restarts.marks, changes.marks)
	for _, r := range c.Watcher.Resets.Of(c.Snap.Cluster, in.Group) { // The page of the group shows these to all its users.
		if len(r.Offsets) > 0 && in.concerns(r.Group, r.Topic) && !r.At.Before(since) && r.At.Before(until) {
			all = append(all, Mark{Time: r.At, Kind: markReset, Text: resetText(c, r.Group, r.Topic)})
		}
	}
	all = merged(all)
	list := &MarkList{Marks: all[:min(len(all), maxMarks)]}
	if err := errors.Join(elections.err, restarts.err, changes.err); err != nil {
		list.Note = c.Say("Marks may be missing, because some servers have not sent theirs.")
		c.WarnMissingEntries(err)
	} else if len(all) > maxMarks || elections.more || restarts.more || changes.more {
		list.Note = c.Say("Only the newest marks are shown. Choose a shorter period to see the others.")
	}
	return list, nil
}

// merged returns marks with the newest first. Equal marks of nearly the same time become one, with the earliest time.
func merged(marks []Mark) []Mark {
	slices.SortStableFunc(marks, func(a, b Mark) int { return a.Time.Compare(b.Time) })
	list := []Mark{}
	latest := map[string]int{} // has the index in list of the latest mark with a text
	for _, m := range marks {
		i, found := latest[m.Text]
		if !found || m.Time.Sub(list[i].Time) > sameMarkWithin {
			latest[m.Text] = len(list)
			list = append(list, m)
			continue
		}
		servers := slices.Concat(list[i].Servers, m.Servers)
		slices.Sort(servers)
		list[i].Servers = slices.Compact(servers)
	}
	slices.Reverse(list)
	return list
}

// eventMarks returns the events of one kind as marks.
func eventMarks(ctx context.Context, c *api.Call, kind events.Kind, markKind string, since, until time.Time) markSource {
	filter := events.Filter{Kind: string(kind), Since: since, Until: until}
	t, err := diagnosis.Events(ctx, c.Admin, diagnosis.Query{Filter: filter, Cluster: c.Target.Cluster, Limit: maxMarks})
	if errors.Is(err, diagnosis.ErrUnsupported) {
		return markSource{}
	}
	if err != nil {
		return markSource{err: err}
	}
	source := markSource{more: t.More, err: diagnosis.Missing(t.Servers)}
	for _, e := range t.Events {
		text := sentence.Of(e, sentence.Language(c.Lang))
		source.marks = append(source.marks, Mark{Time: e.Time, Kind: markKind, Text: text, Servers: []string{e.Server}})
	}
	return source
}

// auditMarks returns the resets and the changes of settings in the audit logs of the servers.
func auditMarks(ctx context.Context, c *api.Call, in *marksQuery, since, until time.Time) markSource {
	hasLog := func(n clusteradmin.NodeInfo) bool { return n.Table[protocol.GoddardVersionKey] != "" }
	if !slices.ContainsFunc(c.Snap.Nodes, hasLog) {
		return markSource{}
	}
	actions := []string{actionReset, actionClone, actionPurge, actionSet, actionUnset, actionReload, actionDefinitions}
	if in.Topic != "" {
		actions = append(actions, actionTopic)
	}
	if in.Group != "" {
		actions = append(actions, actionGroup)
	}
	query := audit.Query{Since: since, Until: until, Limit: maxMarkSources, Actions: actions, Quick: true}
	entries, more, err := accessadmin.AuditLog(ctx, c.Admin, c.Target, query)
	source := markSource{more: more, err: err}
	for i := range entries {
		if e := &entries[i]; e.Error == "" {
			source.marks = append(source.marks, marksOfEntry(c, in, e)...)
		}
	}
	return source
}

// marksOfEntry returns the marks that a query selects of a successful change.
func marksOfEntry(c *api.Call, in *marksQuery, e *accessadmin.AuditEntry) (marks []Mark) {
	user, removed := e.User, ""
	var settings, topics, groups []string
	for _, f := range e.Fields() {
		switch f.Name {
		case protocol.OnBehalfOfField:
			user = f.Value
		case "keys":
			removed = f.Value
		case "topics":
			topics = strings.Split(f.Value, ",")
		case "groups":
			groups = strings.Split(f.Value, ",")
		default:
			settings = append(settings, f.Name+"="+f.Value)
		}
	}
	changed := func(text string) {
		marks = append(marks, Mark{Time: e.Time, Kind: markSetting, Text: text, User: user, Servers: []string{e.Server}})
	}
	switch e.Action {
	case actionReset, actionClone:
		if topic, group, _ := strings.Cut(e.Object, " "); group != "" && in.concerns(group, topic) {
			marks = append(marks, Mark{Time: e.Time, Kind: markReset, Text: resetText(c, group, topic), User: user})
		}
	case actionPurge:
		g := c.Snap.Groups[in.Group]
		if in.concerns(in.Group, e.Object) && (in.Group == "" || (g != nil && slices.Contains(g.Topics, e.Object))) {
			marks = append(marks, Mark{Time: e.Time, Kind: markReset, Text: c.Say("Topic %s was purged.", e.Object), User: user})
		}
	case actionTopic:
		topics = []string{e.Object}
	case actionGroup:
		groups = []string{e.Object}
	case actionSet, actionReload, actionDefinitions:
		if len(settings) > 0 {
			changed(c.Say("Settings were changed: %s.", strings.Join(settings, ", ")))
		}
	case actionUnset:
		changed(c.Say("Settings were removed: %s.", removed))
	}
	if in.Topic != "" && slices.Contains(topics, in.Topic) {
		changed(c.Say("The settings of topic %s were saved.", in.Topic))
	}
	if in.Group != "" && slices.Contains(groups, in.Group) {
		changed(c.Say("The settings of group %s were saved.", in.Group))
	}
	return marks
}

func resetText(c *api.Call, group, topic string) string {
	return c.Say("The offsets of group %s in topic %s were reset.", group, topic)
}
