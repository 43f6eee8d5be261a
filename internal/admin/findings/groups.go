// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// faultGrace has the faults that a deployment of the consumers causes for a while.
var faultGrace = map[string]time.Duration{
	protocol.FaultUnequalSubscriptions: deploymentGrace,
	protocol.FaultBlockedByFilters:     deploymentGrace,
	protocol.FaultSharedClientID:       restartGrace,
	protocol.FaultUnconsumedQueue:      restartGrace,
}

// GroupFaults returns the kinds that are faults of consumer groups with members.
func GroupFaults() []Kind {
	return slices.DeleteFunc(Kinds(), func(k Kind) bool { return !slices.Contains(protocol.FaultKinds[:], string(k)) })
}

// groups adds what is wrong with consumer groups.
func (j *judgement) groups() {
	stopped := slices.Clone(j.Stopped)
	for _, c := range j.Checks {
		stopped = append(stopped, c.Stopped...)
	}
	slices.Sort(stopped)
	for _, group := range slices.Compact(stopped) {
		j.add(GroupStopped, Notice, OfGroup, group, j.showGroup(group), protocol.Say("Consumption is disabled in the settings of the group."))
	}
	if !j.refusing() && j.Mirror == nil { // Consumers cannot be judged without their brokers.
		j.uncheckedGroups()
		j.consumers()
	}
	if j.Blind() {
		j.recallGroups()
	}
}

// showGroup returns the command with which the caller can see more about a group.
func (f *Facts) showGroup(group string) string {
	if f.Unlisted { // The other command needs the list of groups.
		return "group check " + admin.ShellWord(group)
	}
	return "group describe " + admin.ShellWord(group)
}

// consumers adds the faults of groups, and the messages for which nobody cares.
func (j *judgement) consumers() {
	faulty := map[string]bool{}
	for i := range j.Faults {
		c := &j.Faults[i]
		cause := c.Text
		if j.FaultText != nil {
			cause = j.FaultText(c)
		}
		if c.Kind == protocol.FaultHoldsLog && len(j.Checks) > 1 { // Each broker group has its own numbers.
			cause = c.Broker + ": " + cause
		}
		f := j.add(Kind(c.Kind), Warning, OfGroup, c.Group, "group check "+admin.ShellWord(c.Group), protocol.Verbatim(cause))
		f.grace = faultGrace[c.Kind]
		if c.Since > 0 {
			f.Since = time.UnixMilli(c.Since)
		}
		faulty[c.Group] = true
	}
	for _, u := range Unattended(j.Checks, protocol.UnattendedBacklog) {
		if faulty[u.Group] { // The fault explains the backlog.
			continue
		}
		since := time.UnixMilli(u.Since)
		if cause := RefusalOf(u.Group, j.Reports); cause != nil {
			j.add(NoMembers, Warning, OfGroup, u.Group, "acl refusals",
				protocol.Say("The group has unread messages, but consumes nothing.").And(cause)).Since = since
			continue
		}
		j.add(NoMembers, Warning, OfGroup, u.Group, j.showGroup(u.Group),
			protocol.Say("The group has unread messages, but consumes nothing.").And(
				protocol.Say("Unread: at least %d, waiting for %s. No member is connected: start the application, or delete the group if nobody needs it.",
					u.Waiting, protocol.Since(since)))).Since = since
	}
	for _, u := range Unattended(j.Checks, protocol.UnattendedInFlight) {
		since := time.UnixMilli(u.Since)
		switch cause := RefusalOf(u.Group, j.Reports); {
		case faulty[u.Group]:
		case cause != nil:
			j.add(NoProgress, Warning, OfGroup, u.Group, "acl refusals",
				protocol.Say("The group has unread messages, but consumes nothing.").And(cause)).Since = since
		default:
			j.add(NoProgress, Warning, OfGroup, u.Group, j.showGroup(u.Group),
				protocol.Say("Members are connected, but have finished none of %d unread messages for %s. If their handlers hang, restart them.",
					u.Waiting, protocol.Since(since)).And(protocol.Say("If their jobs take that long, raise stuckConsumerTimeout."))).Since = since
		}
	}
	for _, group := range j.Idle {
		j.add(NoMembers, Warning, OfGroup, group, j.showGroup(group), protocol.Say("The group has unread messages, but consumes nothing."))
	}
	for _, u := range Unattended(j.Checks, protocol.UnattendedLetters) {
		j.add(DeadLetters, Warning, OfGroup, u.Group, "dlq reasons "+admin.ShellWord(u.Group),
			protocol.Say("New dead letters in the last %d minutes: %d.", protocol.RecentMinutes, u.Waiting)).count = u.Waiting
	}
}

// RefusalOf describes the latest refusal that may keep a group from consuming, or returns nil if there is none.
func RefusalOf(group string, reports []Report) *protocol.Phrase {
	var latest auth.GroupRefusal
	for i := range reports {
		for _, r := range reports[i].Refused {
			if r.Group == group && r.Last.After(latest.Last) {
				latest = r
			}
		}
	}
	if latest.Group == "" {
		return nil
	}
	return protocol.Say("Access control refuses a client of this group or of its user, at %s: %s Correct the client's key or rights.",
		latest.Addr.String(), latest.Reason)
}

// uncheckedGroups adds why the faults of some groups are not known, unless another finding says so.
func (j *judgement) uncheckedGroups() {
	add := func(severity Severity, cause *protocol.Phrase) *Finding {
		return j.add(NotChecked, severity, OfCluster, "consumer groups", "group check", cause)
	}
	more, unseen := 0, []string{}
	for _, broker := range admin.SortedKeys(j.Checks) {
		more += j.Checks[broker].More
		if j.Checks[broker].CheckedAt == 0 && j.hasRunFor(broker, restartGrace) {
			unseen = append(unseen, broker)
		}
	}
	if len(unseen) > 0 {
		add(Notice, protocol.Say("Consumer groups are not checked at %s, because consumerGroupCheckInterval is 0 or long.", strings.Join(unseen, ", ")))
	}
	if more > 0 {
		add(Warning, protocol.Say("%d more faults of consumer groups.", more))
	}
	switch {
	case j.ChecksErr == nil, len(Of(j.list, ServerDown, NoMaster, NoMajority, NoLeader)) > 0, j.NoBrokers:
	case errors.Is(j.ChecksErr, groupadmin.ErrNoCheck):
		add(Notice, protocol.Say("Consumer groups were not checked: %v", j.ChecksErr))
	case protocol.HasCode(j.ChecksErr, protocol.NoPermission): // No election explains it.
		j.add(NotChecked, Warning, OfCluster, "consumer groups", "acl grant --help", protocol.Say("Consumer groups were not checked: %v", j.ChecksErr))
	default:
		add(Warning, protocol.Say("Consumer groups were not checked: %v", j.ChecksErr)).grace = electionGrace
	}
}

// hasRunFor reports whether the master of a broker group is known to have started longer ago than d.
func (j *judgement) hasRunFor(group string, d time.Duration) bool {
	return slices.ContainsFunc(j.Nodes, func(n clusteradmin.NodeInfo) bool {
		started := int64(n.Number("bootTimestamp"))
		return n.Name == group && n.ID == protocol.MasterID && started > 0 && time.Since(time.UnixMilli(started)) > d
	})
}

// Unattended returns one entry of a kind for each group, with the sum over all topics and brokers, sorted by group.
// The sum of a backlog is a lower limit: it lacks the broker groups that have a new master or none, and those at which the
// backlog has just begun.
func Unattended(checks map[string]*protocol.GroupCheck, kind string) (list []protocol.GroupFault) {
	sums := map[string]protocol.GroupFault{}
	for _, c := range checks {
		for _, u := range c.Unattended {
			if u.Kind != kind {
				continue
			}
			if sum, known := sums[u.Group]; known {
				u.Waiting += sum.Waiting
				u.Since = min(u.Since, sum.Since)
			}
			sums[u.Group] = u
		}
	}
	for _, group := range admin.SortedKeys(sums) {
		list = append(list, sums[group])
	}
	return list
}
