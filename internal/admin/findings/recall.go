// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

// A new master needs about a minute to find the faults of its groups. Until then, the findings in the history count.

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// KeepsUpWithin is the longest time for which an unread message may have waited in a group that counts as Facts.KeepsUp.
const KeepsUpWithin = 30 * time.Second

// ofBacklog has the kinds that a group cannot have while it keeps up.
var ofBacklog = []Kind{
	NoMembers, NoProgress, protocol.FaultUnconsumedQueue, protocol.FaultStuckMember, protocol.FaultBlockingMessage,
	protocol.FaultBlockedByFilters, protocol.FaultFallingBehind, protocol.FaultHoldsLog,
}

// Blind reports whether findings about groups may be missing for a while, as during and after an election.
func (f *Facts) Blind() bool {
	isNew := func(n clusteradmin.NodeInfo) bool { return n.Table[protocol.NewMasterKey] != "" }
	failed := f.ChecksErr != nil && !errors.Is(f.ChecksErr, groupadmin.ErrNoCheck)
	return failed || f.refusing() || slices.ContainsFunc(f.Nodes, isNew)
}

// lasting returns the findings about groups that have not ended in the history.
func (f *Facts) lasting() History {
	h, _ := HistoryIn(f.Reports)
	return slices.DeleteFunc(slices.Clone(h), func(e Episode) bool { return e.Scope != OfGroup || !e.Until.IsZero() })
}

// gatherProgress sets KeepsUp for the groups whose findings about a backlog would be recalled.
func (f *Facts) gatherProgress(ctx context.Context, a *admin.Conn, t admin.Target) {
	if !f.Blind() || f.refusing() {
		return
	}
	var names []groupadmin.GroupName
	for _, e := range f.lasting() {
		if name := groupadmin.GroupName(e.Subject); slices.Contains(ofBacklog, e.Kind) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	// After an error, the finding stays.
	keepUp, _ := admin.Each("ask for the progress of the groups", names, func(g groupadmin.GroupName) (bool, error) {
		progress, err := groupadmin.Backlog(ctx, a, t, string(g), protocol.FewLightQueues)
		return err == nil && keepsUp(progress, time.Now()), err
	})
	for i, name := range names {
		if keepUp[i] {
			f.KeepsUp = append(f.KeepsUp, string(name))
		}
	}
}

// keepsUp reports whether a group has finished each of its queues, or at least a recent message of it.
func keepsUp(progress *protocol.ConsumeStats, now time.Time) bool {
	for _, q := range progress.OffsetTable {
		if q.Lag() > 0 && now.Sub(time.UnixMilli(q.LastTimestamp)) > KeepsUpWithin {
			return false
		}
	}
	return len(progress.OffsetTable) > 0
}

// recallGroups adds the findings about groups that last in the history, so that an election does not look like their end.
// It leaves out those that the progress of the group disproves.
func (j *judgement) recallGroups() {
	found := map[key]bool{}
	for i := range j.list {
		found[j.list[i].key()] = true
	}
	for _, e := range j.lasting() {
		over := !j.refusing() && slices.Contains(ofBacklog, e.Kind) && slices.Contains(j.KeepsUp, e.Subject)
		if found[e.key()] || over {
			continue
		}
		e.describe(protocol.Say("Last known, because not all brokers can check it now: %s", e.Cause))
		e.Since = e.Latest
		e.recalled = true
		j.list = append(j.list, e.Finding)
	}
}
