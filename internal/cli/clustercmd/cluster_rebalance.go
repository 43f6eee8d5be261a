// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// rebalancing is a run of cluster rebalance.
type rebalancing struct {
	command.ClusterFlags
	confirm command.Confirmation
	rate    copyRate
	request protocol.ChangePlacementRequest
	keep    []string
	cancel  bool
}

// rebalancePlan is the JSON form of a rebalance.
type rebalancePlan struct {
	Done      string              `json:"done"`
	Replicas  int32               `json:"replicas"`
	NewGroups map[string][]string `json:"newGroups"` // their servers by name
	Moves     []move              `json:"moves"`
	Expanded  []string            `json:"expandedTopics"`
	Left      map[string]string   `json:"leftTopics"` // the reason by name
}

func newClusterRebalance() *cobra.Command {
	var r rebalancing
	cmd := &cobra.Command{
		Use:   "rebalance",
		Short: "Spread the broker groups over all servers",
		Long: "Give all servers about the same number of replicas and masters. Run it after servers have joined.\n\n" +
			"1. Groups are added until there is one for each server.\n" +
			"2. Topics that are on all groups get queues in the new ones. Ordered and deduplicated topics are left as they are, and listed.\n" +
			"   Name topics with --keep whose producers choose queues by a key although the topic is not marked as ordered. The controllers\n" +
			"   remember these names until this step is complete.\n" +
			"3. Replicas move: the new one copies the messages, and the old one is deleted when the new one is in sync.\n\n" +
			"The controllers make the moves, also after Ctrl-C or a restart of servers. Run the command again to\n" +
			"watch them and to complete step 2. In a cluster in which every server has every group, the first\n" +
			"rebalance needs --replicas.",
		Example: "  goddard cluster rebalance --dry-run\n  goddard cluster rebalance --rate 200\n  goddard cluster rebalance --replicas 3",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := r.check(cmd); err != nil {
				return command.AsUsage(err)
			}
			a, done, err := r.Open()
			if err != nil {
				return err
			}
			defer done()
			if err := r.run(cmd, a); err != nil {
				return r.Explain(err)
			}
			return nil
		},
	}
	r.AddForControllers(cmd)
	cmd.Flags().Int32Var(&r.request.Replicas, "replicas", 0, "number of replicas of each broker group (default: unchanged)")
	cmd.Flags().Int32Var(&r.request.Groups, "groups", 0, "number of groups (default: at least one for each server)")
	r.rate.addTo(cmd)
	cmd.Flags().StringSliceVar(&r.keep, "keep", nil, "`topics` that get no queues in new groups, separated by commas")
	cmd.Flags().BoolVar(&r.cancel, "cancel", false,
		"cancel all moves of replicas, including those of 'cluster remove'; new replicas that are not in "+
			"sync yet are deleted")
	r.confirm.AddTo(cmd)
	command.DryRunFlag(cmd, &r.request.DryRun)
	return cmd
}

func (r *rebalancing) check(cmd *cobra.Command) error {
	q, set := &r.request, cmd.Flags().Changed
	switch {
	case r.cancel && (set("replicas") || set("groups") || set("keep")):
		return errors.New("--cancel excludes --replicas, --groups and --keep")
	case set("replicas") && (q.Replicas < 1 || q.Replicas > node.MaxReplicas):
		return fmt.Errorf("--replicas %d: want a number from 1 to %d", q.Replicas, node.MaxReplicas)
	case set("groups") && q.Groups < 1:
		return fmt.Errorf("--groups %d: want at least 1", q.Groups)
	}
	q.Keep = strings.Join(r.keep, ",")
	if q.Action, q.Rate = protocol.PlacementRebalance, r.rate.value(cmd); r.cancel {
		q.Action = protocol.PlacementCancel
	}
	return nil
}

// survey reads what the rebalancing would do now.
func (r *rebalancing) survey(cmd *cobra.Command, a *admin.Conn) (p *protocol.Placement, begins logBegins, plan *rebalancePlan, err error) {
	ctx, trial := cmd.Context(), r.request
	trial.DryRun = true
	err = waitAtMost(cmd, failoverWait, "waiting for the masters: ", func() (err error) {
		if p, err = clusteradmin.ChangePlacement(ctx, a, &trial); err != nil {
			return err
		}
		begins = askLogBegins(ctx, a, p)
		plan, err = r.planOf(ctx, a, p, begins)
		return unlessRefused(err)
	})
	return p, begins, plan, err
}

func (r *rebalancing) run(cmd *cobra.Command, a *admin.Conn) error {
	ctx := cmd.Context()
	var p *protocol.Placement
	var begins logBegins
	var plan *rebalancePlan
	var shown string
	what := &change.Known{Name: "rebalance"}
	what.Survey = func(context.Context) (_ any, err error) {
		if p, begins, plan, err = r.survey(cmd, a); err != nil {
			return nil, err
		}
		if len(plan.NewGroups)+len(plan.Moves) > 0 {
			what.Asks = change.AskPerson
		}
		content := fmt.Sprint(plan.NewGroups, plan.Expanded, withoutSizes(plan.Moves))
		if content != shown && r.Output.Value != "json" {
			err = plan.print(cmd.OutOrStdout(), p)
		}
		shown = content
		return content, err
	}
	planned, err := r.confirm.Plan(cmd, a, r.Target, what)
	if err != nil {
		return err
	}
	if r.request.DryRun {
		text := "dry run: nothing was changed"
		if len(plan.NewGroups)+len(plan.Moves) == 0 {
			text = "no group has to be added, and no replica has to move\n" + text
		}
		return r.report(cmd, plan, "planned", text)
	}
	if _, err := r.confirm.Settle(cmd, planned, "Make these changes?"); err != nil {
		return err
	}
	if _, err := clusteradmin.ChangePlacement(ctx, a, &r.request); err != nil {
		return err
	}
	if len(plan.NewGroups) > 0 {
		err = r.expand(cmd, a)
	}
	if err == nil {
		err = waitForMoves(cmd, a, begins, func(now *protocol.Placement) (bool, error) { p = now; return len(begins.moves(now)) == 0, nil })
	}
	switch {
	case ctx.Err() != nil:
		return errMovesGoOn
	case err != nil:
		return err
	case r.cancel:
		return r.report(cmd, plan, "cancelled", "no replicas move any more")
	}
	text := fmt.Sprintf("balanced: %s on %s", render.Counted(int64(len(p.Groups)), "group"), render.Counted(int64(len(p.Servers)), "server"))
	if slices.ContainsFunc(p.Groups, func(g protocol.PlacedGroup) bool { return g.Placed() && g.Master() != nil && !g.Master().Preferred }) {
		text += "; the masters follow within about a minute"
	}
	return r.report(cmd, plan, "balanced", text)
}

func (r *rebalancing) planOf(ctx context.Context, a *admin.Conn, p *protocol.Placement, begins logBegins) (*rebalancePlan, error) {
	plan := &rebalancePlan{Replicas: p.Replicas, NewGroups: map[string][]string{}, Moves: begins.moves(p), Expanded: []string{}, Left: map[string]string{}}
	if r.cancel {
		return plan, nil
	}
	for _, g := range p.Groups {
		for _, replica := range g.Replicas {
			if g.New && replica.Move != protocol.MoveLeaving {
				plan.NewGroups[g.Name] = append(plan.NewGroups[g.Name], replica.Server)
			}
		}
	}
	e, err := clusteradmin.PlanExpansion(ctx, a, p, r.keep)
	if err != nil {
		return nil, err
	}
	plan.Expanded, plan.Left = e.Topics, e.Left
	return plan, nil
}

// listedTopics limits the printed names of expanded topics, and of those that are not on all groups.
const listedTopics = 20

func (plan *rebalancePlan) print(w io.Writer, p *protocol.Placement) error {
	var text strings.Builder
	for _, g := range p.Groups {
		if servers := plan.NewGroups[g.Name]; servers != nil {
			render.Fprintf(&text, "new group %s on %s\n", g.Name, strings.Join(servers, ", "))
		}
	}
	if n := len(plan.Expanded); n > listedTopics {
		render.Fprintf(&text, "topics that get queues there: %s and %d more\n", strings.Join(plan.Expanded[:listedTopics], ", "), n-listedTopics)
	} else if n > 0 {
		render.Fprintf(&text, "topics that get queues there: %s\n", strings.Join(plan.Expanded, ", "))
	}
	if len(plan.Left) > 0 {
		text.WriteString("topics that stay as they are ('goddard topic expand' adds the new groups):\n")
	}
	partial := 0
	for _, name := range slices.Sorted(maps.Keys(plan.Left)) {
		if plan.Left[name] == clusteradmin.LeftPartial {
			partial++
			if partial > listedTopics {
				continue
			}
		}
		render.Fprintf(&text, "  %s (%s)\n", name, plan.Left[name])
	}
	if partial > listedTopics {
		render.Fprintf(&text, "  and %d more (%s)\n", partial-listedTopics, clusteradmin.LeftPartial)
	}
	if len(p.Servers) < int(p.Replicas) {
		render.Fprintf(&text, "with %s, groups have fewer than %d replicas\n", render.Counted(int64(len(p.Servers)), "server"), p.Replicas)
	}
	if _, err := io.WriteString(w, text.String()); err != nil {
		return err
	}
	return printMoves(w, plan.Moves, p.Rate)
}

func (r *rebalancing) report(cmd *cobra.Command, plan *rebalancePlan, done, text string) error {
	if plan.Done = done; r.Output.Value == "json" {
		return render.PrintJSON(cmd.OutOrStdout(), plan)
	}
	_, err := render.Fprintln(cmd.OutOrStdout(), render.Lines(text))
	return err
}

// expandTimeout is how long the expansion of topics is repeated while it fails. Masters change during a rebalance.
const expandTimeout = 2 * time.Minute

// expand gives the topics queues in the new groups, as soon as these are complete.
func (r *rebalancing) expand(cmd *cobra.Command, a *admin.Conn) error {
	err := waitAtMost(cmd, expandTimeout, "waiting to expand the topics: ", func() error { return unlessRefused(r.tryExpand(cmd.Context(), a)) })
	if err != nil {
		return fmt.Errorf("not all topics were expanded; run the command again: %w", err)
	}
	return nil
}

func (r *rebalancing) tryExpand(ctx context.Context, a *admin.Conn) error {
	p, err := clusteradmin.Placement(ctx, a)
	if err != nil {
		return err
	}
	for i := range p.Groups {
		g := &p.Groups[i]
		// With its master alone, a new group would acknowledge messages that have one copy.
		if g.New && (g.Master() == nil || slices.ContainsFunc(g.Replicas, func(r protocol.PlacedReplica) bool { return r.Move == "" && !r.InSync && responds(p, r.Server) })) {
			return fmt.Errorf("group %s is starting", g.Name)
		}
	}
	e, err := clusteradmin.PlanExpansion(ctx, a, p, r.keep)
	if err == nil {
		err = clusteradmin.ExpandTopics(ctx, a, e)
	}
	for _, g := range p.Groups {
		if err == nil && g.New {
			_, err = clusteradmin.ChangePlacement(ctx, a, &protocol.ChangePlacementRequest{Action: protocol.PlacementExpanded, Group: g.Name})
		}
	}
	return err
}

// responds reports whether a placement has a server, and the server runs.
func responds(p *protocol.Placement, addr string) bool {
	s := p.Server(addr)
	return s != nil && s.Responds
}
