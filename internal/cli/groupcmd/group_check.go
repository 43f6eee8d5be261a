// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newGroupCheck() *cobra.Command {
	var f command.ClusterFlags
	cmd := &cobra.Command{
		Use:   "check [GROUP]",
		Short: "Show faults of consumer groups",
		Long: `Show the faults of one consumer group, or of all groups with members, that the last check of each
broker found:

  missing_group          a broker has a topic of the members, but not their group, so they get no messages there
  all_members_paused     every connected member is paused, so the group gets no messages
  unequal_subscriptions  members subscribe to different topics, so that queues wait, or with different filters, so that
                         messages wait or are skipped
  blocked_by_filters     a queue waits at a message that only a member with another filter wants (filterRolloutTimeout)
  shared_client_id       two processes have the same client id, so that both receive all messages of their queues
  invalid_filter         an SQL92 filter has a syntax error, or such filters are off, so the group gets no messages
  member_misses_broker   a member is connected to only some brokers of its topics, so that members disagree about
                         their queues; found only if the command asks several broker groups
  blocking_message       an orderly POP, gRPC or HTTP consumer does not get past a message (stuckConsumerTimeout)
  unassigned_queue       members that choose their queues themselves leave some out, as after the topic has grown
  unconsumed_queue       a queue has messages, but no member pulls it (unconsumedQueueTimeout, 30 seconds)
  stuck_member           a member's queues have messages, but it commits no offsets (stuckConsumerTimeout, 30 seconds):
                         its handler hangs or runs for long, it is paused, or it does not commit
  falling_behind         messages arrive faster than they are consumed (fallingBehindTimeout, 2 minutes)
  offset_beyond_end      a committed offset is beyond the end of its queue, so that messages are missed
  hidden_messages        unread messages are in queues that the topic no longer offers for reading, for example after
                         a client has created the topic again with fewer queues; also for groups without members.
                         A write-only topic hides its messages, too
  not_orderly            POP or gRPC consumers receive a FIFO topic, or messages with a message group, out of order
  blocked_lane           a consumer lane keeps messages that its base cannot take, or cannot take a change
  holds_log              unread messages hold half of the space that they can use, so sends may soon be refused;
                         also for groups without members

Causes are listed before their symptoms. A blocking message or a stuck member is listed once for all
brokers, with the message's key, id and age if you may read the topic, and with the remedy.

Groups that are throttled by their quota, have paused members, have unread messages and consume
nothing, or have offsets in a topic that they no longer subscribe to are listed too, but that is not
a fault. Only with GROUP, a backlog that has waited a minute without a member is one (no_members).
'goddard status' also reports POP and gRPC consumers that finish no message (no_progress).

Brokers check every 10 seconds (consumerGroupCheckInterval). In broadcasting mode, clients store the
offsets, so faults of their progress are not detected. The exit code is 1 if there are faults.`,
		Example: "  goddard group check\n  goddard group check billing -o json",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			group := ""
			if len(args) > 0 {
				group = args[0]
				// Looking for a misspelt name needs the right to list all groups, and the check does not.
				if _, err := groupadmin.Group(cmd.Context(), a, f.Target, group); err != nil && !errors.Is(err, protocol.ErrNoRight) {
					return f.Explain(err)
				}
			}
			checks, err := groupadmin.CheckGroups(cmd.Context(), a, f.Target, group)
			for _, c := range checks {
				keepNamespace(cmd, c)
			}
			delays := readDelays(cmd.Context(), a, f.Target, checks)
			delays.reports = findings.ReportsOf(cmd.Context(), a, f.Target)
			if f.Output.Value != "json" && err == nil && noMembers(group, delays.judge(checks)) == nil {
				noteIdle(cmd, a, f.Target, group, checks, delays.reports)
				noteDropped(a, checks)
			}
			return errors.Join(printCheck(cmd, f.Output.Value, group, checks, delays), command.WithRights(f.Explain(err), CheckRights))
		},
	}
	f.AddTo(cmd)
	return cmd
}

// maxIdleNoted is the number of idle groups that the command names.
const maxIdleNoted = 20

// noteIdle names the groups that consume nothing, unless a fault explains why. If only is not "", it selects one group.
func noteIdle(
	cmd *cobra.Command, a *admin.Conn, t admin.Target, only string, checks map[string]*protocol.GroupCheck, reports []findings.Report,
) {
	faulty := map[string]bool{}
	for _, c := range checks {
		for _, f := range c.Faults {
			faulty[f.Group] = true
		}
	}
	if cause := findings.RefusalOf(only, reports); cause != nil {
		a.Notice("%s", cause)
		return
	}
	if faulty[only] {
		return
	}
	// The error is ignored, because the check does not require the right to list all groups.
	idle, _ := groupadmin.IdleGroups(cmd.Context(), a, t, func(group string) bool {
		return (only == "" || group == only) && !faulty[group] && command.InNamespace(cmd, group)
	})
	for _, g := range idle[:min(len(idle), maxIdleNoted)] {
		remedy := ""
		if cause := findings.RefusalOf(g.Name, reports); cause != nil {
			remedy = ". " + cause.String()
		} else if members, err := groupadmin.ReadMembers(cmd.Context(), a, t, g.Name); err == nil && len(members.Clients) == 0 {
			remedy = ". No member is connected: start the application, or delete the group if nobody needs it"
		}
		a.Notice("group %s has %s, but consumes nothing; the oldest has waited for %s%s",
			g.Name, render.Counted(g.Lag, "unread message"), g.Waiting.Round(time.Second), remedy)
	}
	if len(idle) > maxIdleNoted {
		a.Notice("further groups that consume nothing: %d, see 'goddard group list --long'", len(idle)-maxIdleNoted)
	}
}

// noteDropped suggests deleting the offsets in topics that groups no longer subscribe to.
func noteDropped(a *admin.Conn, checks map[string]*protocol.GroupCheck) {
	var list []protocol.DroppedTopic
	for _, broker := range slices.Sorted(maps.Keys(checks)) {
		for _, d := range checks[broker].Dropped {
			i := slices.IndexFunc(list, func(o protocol.DroppedTopic) bool { return o.Group == d.Group && o.Topic == d.Topic })
			if i < 0 {
				list = append(list, d)
			} else {
				list[i].Unread += d.Unread
			}
		}
	}
	for _, d := range list {
		a.Notice("group %s has %s in topic %s, to which no member subscribes; if it no longer needs the topic, run '%s'",
			d.Group, render.Counted(d.Unread, "unread message"), d.Topic, d.Remedy())
	}
}

// brokerCheck is the JSON form of one broker's result.
type brokerCheck struct {
	Broker string `json:"broker"`
	*protocol.GroupCheck
	Blocking []blockingLine `json:"blockingMessages,omitempty"`
}

// judge returns the findings about the checked groups.
func (d *groupDelays) judge(checks map[string]*protocol.GroupCheck) []findings.Finding {
	return findings.Judge(&findings.Facts{Checks: checks, Faults: d.causes, Reports: d.reports})
}

// noMembers returns an error if one group was checked, and its backlog waits for a member.
func noMembers(group string, list []findings.Finding) error {
	dead := findings.Of(list, findings.NoMembers)
	if group == "" || len(dead) == 0 {
		return nil
	}
	return fmt.Errorf("group %s has the fault %s. %s", group, dead[0].Kind, dead[0].Cause)
}

// verdictOf returns an error with the number of faults among the findings, or with the brokers that have not checked.
func verdictOf(checks map[string]*protocol.GroupCheck, list []findings.Finding) error {
	faults, unseen := len(findings.Of(list, findings.GroupFaults()...)), []string{}
	for _, broker := range admin.SortedKeys(checks) {
		faults += checks[broker].More
		if checks[broker].CheckedAt == 0 {
			unseen = append(unseen, broker)
		}
	}
	switch {
	case len(unseen) > 0:
		return fmt.Errorf("%s: consumer groups were not checked yet, or consumerGroupCheckInterval is 0", strings.Join(unseen, ", "))
	case faults == 1:
		return errors.New("1 fault of consumer groups")
	case faults > 1:
		return fmt.Errorf("%d faults of consumer groups", faults)
	}
	return nil
}

// printCheck prints one line for each cause, or with json one line for each broker. If there are problems, it returns
// an error with their number.
func printCheck(cmd *cobra.Command, format, group string, checks map[string]*protocol.GroupCheck, delays groupDelays) error {
	out := cmd.OutOrStdout()
	groups := map[string]bool{} // members are connected to all brokers
	for _, broker := range slices.Sorted(maps.Keys(checks)) {
		c := checks[broker]
		for _, name := range c.Groups {
			groups[name] = true
		}
		if format == "json" {
			blocking := slices.DeleteFunc(slices.Clone(delays.Blocking), func(b blockingLine) bool { return b.Broker != broker })
			shown := *c
			shown.Faults = delays.faultsAt(broker)
			if err := render.PrintJSON(out, brokerCheck{broker, &shown, blocking}); err != nil {
				return err
			}
		}
	}
	if format != "json" {
		list := render.Table{Head: []string{"BROKER", "GROUP", "KIND", "SINCE", "WHAT"}}
		for i := range delays.causes {
			c := &delays.causes[i]
			list.Add(strings.Join(c.Brokers(), ","), c.Group, c.Kind, render.Moment(c.Since).String(), causeText(c))
		}
		if err := errors.Join(list.Print(out), delays.print(out)); err != nil {
			return err
		}
	}
	found := delays.judge(checks)
	switch verdict := cmp.Or(verdictOf(checks, found), noMembers(group, found)); {
	case verdict != nil:
		return verdict
	case format == "json" || len(checks) == 0:
		return nil
	case group != "":
		_, err := render.Fprintf(out, "no faults in group %s\n", group)
		return err
	}
	_, err := render.Fprintf(out, "no faults in consumer groups (%d with members)\n", len(groups))
	return err
}

// keepNamespace removes the groups of other namespaces from the result of a check.
func keepNamespace(cmd *cobra.Command, c *protocol.GroupCheck) {
	outside := func(group string) bool { return !command.InNamespace(cmd, group) }
	c.Groups = slices.DeleteFunc(c.Groups, outside)
	c.Faults = slices.DeleteFunc(c.Faults, func(f protocol.GroupFault) bool { return outside(f.Group) })
	c.Dropped = slices.DeleteFunc(c.Dropped, func(d protocol.DroppedTopic) bool { return outside(d.Group) })
	c.Unattended = slices.DeleteFunc(c.Unattended, func(f protocol.GroupFault) bool { return outside(f.Group) })
	c.ParentWaits = slices.DeleteFunc(c.ParentWaits, func(w protocol.ParentWait) bool { return outside(w.Group) })
	c.Stopped = slices.DeleteFunc(c.Stopped, outside)
	maps.DeleteFunc(c.Throttled, func(group string, _ int64) bool { return outside(group) })
	maps.DeleteFunc(c.Paused, func(group string, _ []string) bool { return outside(group) })
}
