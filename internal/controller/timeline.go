// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// What the leader records for 'goddard cluster events'.

// resignationLocked returns why the master of a group has resigned, as far as the leader knows, or "".
func (el *elections) resignationLocked(now time.Time, g *Group, q *protocol.ElectMasterRequest) string {
	master := g.Replica(g.Master)
	if q.ResignedEpoch == 0 || master == nil {
		return ""
	}
	switch record := el.view.live.verdict[serverOf(master)]; {
	case q.Stops:
		return "its server is stopping"
	case el.view.live.reach.Unreached(serverOf(master)):
		return "another server cannot reach its server"
	case record.Impaired || record.Acute:
		return "its server is impaired: " + string(record.Cause)
	case el.view.live.contactOf(now, g, master).Full:
		return "its disk is full or does not work"
	case el.view.live.timeOf(now, g).healthSwitch != nil:
		return "its disk fills up, or its followers get nothing from it"
	case el.next != nil && el.next.Group == g.Name:
		if next := g.Replica(el.next.To); next != nil && el.view.live.outranks(now, g, next, master) {
			return "another broker has a better brokerElectionPriority"
		}
		return "masters are spread over the servers"
	}
	return ""
}

// masterIsFaulty reports whether the master of a group has failed or is impaired, so that an election is a failover and
// no planned switch.
func (el *elections) masterIsFaulty(g *Group) bool {
	master, now := g.Replica(g.Master), time.Now()
	if master == nil {
		return false
	}
	el.view.mu.Lock()
	defer el.view.mu.Unlock()
	contact, record := el.view.live.contactOf(now, g, master), el.view.live.verdict[serverOf(master)]
	return !contact.stopped && (!el.view.live.Alive(now, g, master) || contact.Full || record.Impaired || record.Acute)
}

// addrsOf returns the addresses of the brokers of a group that are in ids, and not in except.
func (g *Group) addrsOf(ids, except []int64) string {
	var addrs []string
	for _, r := range g.Replicas {
		if slices.Contains(ids, r.ID) && !slices.Contains(except, r.ID) {
			addrs = append(addrs, r.Addr)
		}
	}
	return strings.Join(addrs, ",")
}

// logSet logs how the in-sync set of a group differs from an earlier one.
func logSet(log *slog.Logger, g *Group, before []int64) {
	if left, joined := g.addrsOf(before, g.InSync), g.addrsOf(g.InSync, before); left != "" || joined != "" {
		log.Info("in-sync set changed", "group", g.Name, "epoch", g.Epoch, "in_sync", g.InSync, "left", left, "joined",
			joined, events.InSync.Attr())
	}
}
