// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// PurgeCutOff identifies the newest message that a purge has selected at one broker group. See protocol.PurgePlan.
type PurgeCutOff struct {
	Broker              string
	Position, StoreTime int64
}

// String returns the text that ParsePurgeCutOff reads.
func (c PurgeCutOff) String() string {
	return fmt.Sprintf("%s:%d@%d", c.Broker, c.Position, c.StoreTime)
}

var cutOffText = regexp.MustCompile(`^(.+):(\d{1,18})@(\d{1,18})$`)

// ParsePurgeCutOff reads a cut-off from the error of Purge.
func ParsePurgeCutOff(text string) (PurgeCutOff, error) {
	match := cutOffText.FindStringSubmatch(text)
	if match == nil {
		return PurgeCutOff{}, admin.Invalid("want BROKER:POSITION@TIME, as printed by the purge that has failed")
	}
	c := PurgeCutOff{Broker: match[1]}
	c.Position, _ = strconv.ParseInt(match[2], 10, 64) // 18 digits always fit.
	c.StoreTime, _ = strconv.ParseInt(match[3], 10, 64)
	return c, nil
}

// PlanRestOfPurge selects the messages that a failed purge has left, and no newer ones.
func PlanRestOfPurge(ctx context.Context, a *admin.Conn, topic string, cutOffs []PurgeCutOff) (Purges, error) {
	var all Purges
	for _, c := range cutOffs {
		request := protocol.PlanPurgeHeader{Topic: topic, Position: &c.Position, Before: new(c.StoreTime + 1)}
		parts, err := planPurge(ctx, a, admin.Target{Broker: c.Broker}, request)
		if err != nil {
			return nil, err
		}
		// The broker refuses the purge if it now has another message at this position.
		parts[0].Plan.Position = c.Position
		parts[0].Plan.StoreTime = c.StoreTime
		all = append(all, parts[0])
	}
	return all, nil
}

// withResumeCommand adds the command that finishes a purge to its error. results has a zero value for each part of
// planned that has failed.
func withResumeCommand(err error, topic string, planned, results Purges) error {
	if refusedEverywhere(err) {
		return err
	}
	var flags strings.Builder
	for i, p := range planned {
		if results[i].isZero() {
			fmt.Fprintf(&flags, " --resume %s", PurgeCutOff{p.Name, p.Plan.Position, p.Plan.StoreTime})
		}
	}
	if strings.Contains(topic, "|") { // A shell would read this as a pipe.
		topic = strconv.Quote(topic)
	}
	return fmt.Errorf("%w. A new purge also removes newer messages. To finish this one, run 'goddard topic purge %s%s'",
		err, topic, &flags)
}

// refusedEverywhere reports whether all brokers have denied the permission, so that no purge has begun.
func refusedEverywhere(err error) bool {
	mayHaveBegun := func(err error) bool { return !protocol.HasCode(err, protocol.NoPermission) }
	if all, ok := errors.AsType[*admin.PartialError](err); ok {
		return len(all.Done) == 0 && !slices.ContainsFunc(all.Errs, mayHaveBegun)
	}
	return !mayHaveBegun(err)
}
