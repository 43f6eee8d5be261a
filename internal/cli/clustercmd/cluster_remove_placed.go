// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// removePlaced is cluster remove for a server of a placement: it moves the replicas to other servers first.
func (r *serverRemoval) removePlaced(cmd *cobra.Command, a *admin.Conn, server string) error {
	ctx := cmd.Context()
	q := &protocol.ChangePlacementRequest{Action: protocol.PlacementEmpty, Server: server, Rate: r.rate.value(cmd), DryRun: true}
	var begins logBegins
	var moves []move
	var shown string
	what := &change.Known{Name: "remove server " + server, Asks: change.AskPerson}
	what.Survey = func(ctx context.Context) (any, error) {
		p, err := r.planRemoval(cmd, a, q)
		if err != nil {
			return nil, err
		}
		begins = askLogBegins(ctx, a, p)
		moves = slices.DeleteFunc(begins.moves(p), func(m move) bool { return !slices.Contains(m.From, server) })
		content := fmt.Sprint(withoutSizes(moves))
		if content != shown {
			err = r.printRemoval(cmd, p, moves)
		}
		shown = content
		return content, err
	}
	plan, err := r.confirm.Plan(cmd, a, r.Target, what)
	if err != nil {
		return err
	}
	outcome := "would be removed"
	if !r.dryRun {
		question := fmt.Sprintf("Move the replicas of %s to other servers, and remove it from the cluster?", server)
		if _, err := r.confirm.Settle(cmd, plan, question); err != nil {
			return err
		}
		q.DryRun, outcome = false, "removed"
		if _, err := clusteradmin.ChangePlacement(ctx, a, q); err != nil {
			return err
		}
		if err := waitForMoves(cmd, a, begins, func(p *protocol.Placement) (bool, error) {
			if s := p.Server(server); s != nil && !s.Leaving {
				return false, fmt.Errorf("the removal of %s was cancelled", server)
			}
			return !p.Uses(server), nil
		}); err != nil {
			return err
		}
		if err := clusteradmin.RemoveEmptiedServer(ctx, a, server); err != nil {
			return fmt.Errorf("%s has no replicas any more, but is not removed yet; repeat the command: %w", server, err)
		}
	}
	if r.Output.Value == "json" {
		return render.PrintJSON(cmd.OutOrStdout(), map[string]any{"server": server, "done": outcome, "brokers": []string{}, "moves": moves})
	}
	_, err = render.Fprintln(cmd.OutOrStdout(), server, outcome)
	return err
}

// planRemoval returns the placement without a server. It is an error if a group of the server has no master from which others could copy it,
// also after the time for an election.
func (r *serverRemoval) planRemoval(cmd *cobra.Command, a *admin.Conn, q *protocol.ChangePlacementRequest) (*protocol.Placement, error) {
	for end := time.Now().Add(r.Timeout); ; {
		p, err := clusteradmin.ChangePlacement(cmd.Context(), a, q)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(p.Groups, func(g protocol.PlacedGroup) bool { return g.On(q.Server) != nil && g.Master() == nil })
		if i < 0 {
			return p, nil
		}
		if time.Now().After(end) {
			return nil, fmt.Errorf("%s was not removed: group %s has no master to copy from. Start its servers. If their disks are lost, see "+
				"'goddard cluster elect %[2]s --lossy', or 'goddard cluster remove-group %[2]s --force' if no replica is left", q.Server, p.Groups[i].Name)
		}
		select {
		case <-cmd.Context().Done():
			return nil, cmd.Context().Err()
		case <-time.After(clusteradmin.ElectionPoll):
		}
	}
}

// printRemoval prints what the removal of a server would do.
func (r *serverRemoval) printRemoval(cmd *cobra.Command, p *protocol.Placement, moves []move) error {
	if r.Output.Value != "json" {
		if err := printMoves(cmd.OutOrStdout(), moves, p.Rate); err != nil {
			return err
		}
	}
	staying := len(slices.DeleteFunc(slices.Clone(p.Servers), func(s protocol.PlacedServer) bool { return s.Leaving }))
	if staying < int(p.Replicas) {
		cmd.PrintErrf("groups have %d replicas instead of %d until another server joins\n", staying, p.Replicas)
	}
	return nil
}
