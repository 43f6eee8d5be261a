// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// drainPause is the time between two checks of DrainLane.
const drainPause = 500 * time.Millisecond

// laneEverywhere returns the state of a lane at each master. The error is not nil if a broker group is missing there.
func laneEverywhere(ctx context.Context, a *admin.Conn, t admin.Target, lane string) ([]LaneAtBroker, error) {
	checks, err := CheckGroups(ctx, a, t, lane)
	if errors.Is(err, ErrNoCheck) { // such a broker has no lanes
		err = nil
	}
	if absent := a.Absent(t); err == nil && len(absent) > 0 {
		err = &admin.AbsentError{Groups: absent}
	}
	return slices.DeleteFunc(LanesIn(checks), func(l LaneAtBroker) bool { return l.Lane != lane }), err
}

// checkLaneDeletion returns an error unless each master would delete a lane. The master that has a deletion decided for
// the cluster knows only its own queues.
func checkLaneDeletion(ctx context.Context, a *admin.Conn, t admin.Target, lane string) error {
	states, err := laneEverywhere(ctx, a, t, lane)
	for _, l := range states {
		if l.Undeletable != "" {
			return admin.Invalid("%s: %s", l.Broker, l.Undeletable)
		}
	}
	if err != nil {
		return fmt.Errorf("lane %s is not deleted, because a broker group that cannot be asked may have messages of "+
			"the lane (--lane-percent 0 rolls it back meanwhile): %w", lane, err)
	}
	return nil
}

// DrainLane gives a lane the share 0, and blocks until it has finished its messages and retries at all masters. It
// gives a notice whenever the reason for waiting changes. If ctx ends, the lane keeps that share.
func DrainLane(ctx context.Context, a *admin.Conn, t admin.Target, lane string) error {
	if err := rollBackLane(ctx, a, t, lane); err != nil {
		return err
	}
	for last := ""; sleep.For(ctx, drainPause); {
		reason, err := whyNotDrained(ctx, a, t, lane)
		if reason == "" || err != nil {
			return err
		}
		if reason != last && ctx.Err() == nil {
			a.Notice("lane %s takes no new messages, and is deleted when it has finished: %s", lane, reason)
			last = reason
		}
	}
	return fmt.Errorf("lane %s takes no new messages, but has not finished: repeat the command", lane)
}

func rollBackLane(ctx context.Context, a *admin.Conn, t admin.Target, lane string) error {
	configs, err := Group(ctx, a, t, lane)
	if err != nil {
		return err
	}
	if configs.LaneOf() == "" {
		return admin.Invalid("group %s is no lane, so it would never stop getting messages: leave out --drain", lane)
	}
	for broker, old := range configs {
		next := old.Clone()
		next.Attributes = map[string]string{}
		SetLaneRule(next.Attributes, old.Attributes, "", 0)
		configs[broker] = next
	}
	_, err = UpdateGroup(ctx, a, t, configs)
	return err
}

// whyNotDrained returns what DrainLane has to wait for, or "". The error is not nil if waiting would not help.
func whyNotDrained(ctx context.Context, a *admin.Conn, t admin.Target, lane string) (reason string, err error) {
	states, err := laneEverywhere(ctx, a, t, lane)
	if admin.IsCode(err, protocol.NoPermission) {
		return "", err
	}
	if err != nil {
		return err.Error(), nil
	}
	for _, l := range states {
		switch {
		case l.State == protocol.LaneDeleted:
		case l.Takes != protocol.LaneDefinition{}.Takes():
			return "", fmt.Errorf("lane %s is not deleted, because it takes %s at %s now", lane, l.Takes, l.Broker)
		case l.Unfinished || l.Undeletable != "":
			return l.Broker + ": " + cmp.Or(l.Keeps, drainAdvice(ctx, a, t, lane)), nil
		}
	}
	return "", nil
}

// drainAdvice returns what an operator has to do so that a lane finishes its messages.
func drainAdvice(ctx context.Context, a *admin.Conn, t admin.Target, lane string) string {
	if members, err := ReadMembers(ctx, a, t, lane); err == nil && len(members.Clients) == 0 {
		return "it has messages or retries, but no member is connected: " +
			"start one, or leave out --drain to hand them to the base"
	}
	return "it has messages or retries, so keep its members running"
}
