// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provision

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/userrequest"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Job is an attempt to create what is missing.
type Job struct {
	File   *definitions.File
	Conn   *admin.Conn
	Target admin.Target
	// Groups lists the broker groups of the target. Nothing is created until the name servers list them all, because a
	// topic would be missing at the others.
	Groups []string
	// Given has the keys of the settings for which the server has values of its own, which win over the file.
	Given []string
	// Users is true if the users of the file are created, too.
	Users  bool
	Logger *slog.Logger
}

// IsFinal reports whether another attempt would repeat an error of Job.Run.
func IsFinal(err error) bool {
	_, inFile := errors.AsType[definitions.Faults](err)
	return inFile || errors.Is(err, admin.ErrInvalid) || protocol.NeedsForce(err) || userrequest.IsRefusal(err)
}

// Run creates what is missing. It may be repeated, and several servers may run it at the same time.
func (j *Job) Run(ctx context.Context) error {
	old, err := clusteradmin.ReadDefined(ctx, j.Conn, j.Target)
	if err != nil {
		return err
	}
	limits, err := PlanLimits(ctx, j.Conn, j.Target, j.File)
	if err != nil {
		return err
	}
	differing := limits.keepNew()
	if err := j.define(ctx, old, limits); err != nil {
		return err
	}
	if err := limits.Apply(ctx, j.Conn, j.Target); err != nil {
		return err
	}
	if err := j.createUsers(ctx); err != nil {
		return err
	}
	j.logDifferences(old, differing)
	return nil
}

// checkAlone returns an error if another server has just created the topics of a plan. Only some masters may have had
// them when the plan was made, so it could give the other topics further broker groups. The other server has created
// all topics in one decision, so it is enough to ask for one.
func (j *Job) checkAlone(ctx context.Context, plan *definitions.Plan) error {
	if len(plan.Topics) == 0 {
		return nil
	}
	masters, err := j.Conn.Masters(ctx, j.Target)
	if err != nil {
		return err
	}
	if defined, _ := j.Conn.DefinedTopic(ctx, masters, plan.Topics[0].Config.TopicName); len(defined) > 0 {
		return errors.New("waiting until the masters have the topics that another server has created")
	}
	return nil
}

// define creates the missing topics, groups and settings, within the limits that are about to be set.
func (j *Job) define(ctx context.Context, old *clusteradmin.Defined, limits *LimitPlan) error {
	missing := j.File.Missing(old, j.Given)
	if missing.Empty() {
		return nil
	}
	absent := slices.DeleteFunc(slices.Clone(j.Groups), func(g string) bool { return slices.Contains(old.Brokers, g) })
	if len(absent) > 0 {
		return fmt.Errorf("waiting until the name servers list %s", strings.Join(absent, ", "))
	}
	plan, err := missing.Plan(old)
	if err != nil {
		return err
	}
	if err := j.checkAlone(ctx, plan); err != nil {
		return err
	}
	plan.Limits = limits.Proposed()
	j.keepLimits(ctx, old, plan)
	if len(plan.Changes) == 0 {
		return nil
	}
	if j.onlyTooLow(ctx, plan) {
		ctx = admin.Consenting(ctx, protocol.ConsentLoss|protocol.ConsentUncounted)
	}
	err = clusteradmin.ApplyDefinitions(ctx, j.Conn, j.Target, old, &plan.Definitions, false)
	if refused, ok := errors.AsType[*clusteradmin.RefusedError](err); ok {
		return plan.Refused(refused)
	}
	if err == nil {
		j.Logger.Info("definitions of --apply created",
			"topics", len(plan.Topics), "groups", len(plan.Groups), "settings", len(plan.Settings))
	}
	return err
}

// keepLimits removes the settings from a plan that would lower a limit on the messages of existing topics.
func (j *Job) keepLimits(ctx context.Context, old *clusteradmin.Defined, plan *definitions.Plan) {
	if len(old.Topics) == 0 {
		return
	}
	running := slices.Collect(maps.Values(old.Running))
	for _, key := range slices.Sorted(maps.Keys(plan.Settings)) {
		var warning *safety.Warning
		if slices.Contains(safety.LimitSettings(), key) {
			warning = safety.LoweredSetting(key, running, plan.Settings)
		} else if costs := j.assess(ctx, map[string]string{key: plan.Settings[key]}, nil); costs.Loses() {
			warning = costs.With(nil).First(safety.Refused)
		}
		if warning == nil {
			continue
		}
		j.Logger.Warn("--apply lowers no limit of a cluster that has topics: use 'goddard cluster apply'",
			"setting", key, "effect", warning.String())
		delete(plan.Settings, key)
		plan.Changes = slices.DeleteFunc(plan.Changes, func(c definitions.Change) bool {
			return c.Kind == "setting" && c.Name == key
		})
	}
}

// onlyTooLow reports whether a plan has a limit below its floor, but removes nothing now. That must not stop a start, so
// the plan gets consent, and the broker logs a warning.
func (j *Job) onlyTooLow(ctx context.Context, plan *definitions.Plan) bool {
	costs := j.assess(ctx, plan.Settings, plan.Groups)
	return len(costs.TooLow()) > 0 && !costs.Loses()
}

func (j *Job) assess(ctx context.Context, settings map[string]string, groups []protocol.GroupDefinition) *safety.Costs {
	change := &protocol.ProposedChange{Settings: settings}
	for _, g := range groups {
		if g.Config.DeliversToAll() {
			change.Groups = append(change.Groups, protocol.ProposeGroup(g.Config, true, g.Brokers...))
		}
	}
	return safety.Assess(ctx, j.Conn, j.Target, change)
}

// mostNamed limits the list in a warning about differences.
const mostNamed = 10

// logDifferences warns of what exists already, but not as the file defines it. limits has the differences of limits.
func (j *Job) logDifferences(old *clusteradmin.Defined, limits []definitions.Change) {
	plan, _ := j.File.Plan(old) // Faults concern brokers that are absent, and the plan has the rest.
	var differing []string
	for _, c := range slices.Concat(plan.Changes, limits) {
		_, set := old.Settings[c.Name]
		kept := !c.New && (c.Kind != "setting" || set || slices.Contains(j.Given, c.Name))
		if kept {
			differing = append(differing, fmt.Sprintf("%s %s (%s)", c.Kind, c.Name, c.Text))
		}
	}
	if len(differing) > 0 {
		j.Logger.Warn("--apply changes nothing that exists, so some definitions differ from the file: "+
			"'goddard cluster apply' changes them",
			"count", len(differing), "first", strings.Join(differing[:min(len(differing), mostNamed)], "; "))
	}
}
