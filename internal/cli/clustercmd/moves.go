// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// failoverWait is how long a command repeats questions to masters, which change while replicas move.
const failoverWait = 20 * time.Second

// waitAtMost is WaitWhile with a limit. Afterwards it returns the reason to wait as the error.
func waitAtMost(cmd *cobra.Command, limit time.Duration, prefix string, step func() error) error {
	end := time.Now().Add(limit)
	return command.WaitWhile(cmd, prefix, func() error {
		err := step()
		if reason, waits := errors.AsType[command.Waiting](err); waits && time.Now().After(end) {
			return reason.Reason
		}
		return err
	})
}

// unlessRefused makes an error a reason to wait, unless the request itself is wrong or not allowed.
func unlessRefused(err error) error {
	if refused, answered := errors.AsType[*protocol.Error](err); err == nil || errors.Is(err, admin.ErrInvalid) || answered && refused.Code == protocol.NoPermission {
		return err
	}
	return command.WaitFor(err)
}

// copyRate is the flag --rate.
type copyRate struct{ mib uint32 }

func (r *copyRate) addTo(cmd *cobra.Command) {
	cmd.Flags().Uint32Var(&r.mib, "rate", 0,
		"`MiB` per second at which a server copies a replica that moves to it; 0 means no limit. The "+
			"cluster remembers the value, which is 50 at first")
}

// value returns bytes per second, or nil if the flag is not set.
func (r *copyRate) value(cmd *cobra.Command) *int64 {
	if !cmd.Flags().Changed("rate") {
		return nil
	}
	return new(int64(r.mib) << 20)
}

// move is what remains to be done for a group.
type move struct {
	Group string   `json:"group"`
	To    []string `json:"to"`   // servers that get a replica
	From  []string `json:"from"` // servers that lose theirs
	Bytes int64    `json:"bytes"`
}

// withoutSizes returns the part of some moves that traffic does not change.
func withoutSizes(moves []move) []move {
	moves = slices.Clone(moves)
	for i := range moves {
		moves[i].Bytes = 0
	}
	return moves
}

// logBegins has the start of the log of each group, by name.
type logBegins map[string]int64

// askLogBegins returns the starts of the logs whose masters respond. Without one, the size of a move is overestimated.
func askLogBegins(ctx context.Context, a *admin.Conn, p *protocol.Placement) logBegins {
	begins := logBegins{}
	if i := slices.IndexFunc(p.Groups, func(g protocol.PlacedGroup) bool { return g.Moving() }); i >= 0 {
		infos, _ := clusteradmin.NodeInfos(ctx, a, admin.Target{Cluster: p.Groups[i].Cluster})
		for i := range infos {
			if n := &infos[i]; n.ID == protocol.MasterID {
				begins[n.Name] = int64(n.Number("commitLogMinOffset"))
			}
		}
	}
	return begins
}

// moves returns the moves of a placement.
func (begins logBegins) moves(p *protocol.Placement) []move {
	moves := []move{}
	for _, g := range p.Groups {
		if !g.Moving() {
			continue
		}
		m, end := move{Group: g.Name, To: []string{}, From: []string{}}, int64(0)
		for _, r := range g.Replicas {
			end = max(end, r.LogEnd)
		}
		for _, r := range g.Replicas {
			if r.Move == protocol.MoveLeaving {
				m.From = append(m.From, r.Server)
			} else if r.Move != "" {
				m.To, m.Bytes = append(m.To, r.Server), m.Bytes+max(end-max(r.LogEnd, begins[g.Name]), 0)
			}
		}
		moves = append(moves, m)
	}
	return moves
}

// sizeOf returns the number of replicas to add or remove, and the bytes to copy.
func sizeOf(moves []move) (steps int, bytes int64) {
	for _, m := range moves {
		steps, bytes = steps+len(m.To)+len(m.From), bytes+m.Bytes
	}
	return steps, bytes
}

func printMoves(w io.Writer, moves []move, rate int64) error {
	if len(moves) == 0 {
		return nil
	}
	rows := render.Table{Head: []string{"GROUP", "COPIED TO", "REMOVED FROM", "SIZE"}}
	for _, m := range moves {
		rows.Add(m.Group, cmp.Or(strings.Join(m.To, ", "), "-"), cmp.Or(strings.Join(m.From, ", "), "-"), textvalue.FormatBytes(m.Bytes))
	}
	if err := rows.Print(w); err != nil {
		return err
	}
	_, bytes := sizeOf(moves)
	_, err := render.Fprintf(w, "%s to copy, %s\n", textvalue.FormatBytes(bytes), rateText(rate))
	return err
}

const (
	movePoll     = 250 * time.Millisecond
	stallTimeout = 5 * time.Minute // without progress, until a command stops waiting
)

// errMovesGoOn is returned if a command is interrupted while replicas move.
var errMovesGoOn = errors.New("interrupted: the controllers continue to move replicas. Run the command again to complete it, or 'goddard cluster rebalance --cancel'")

// waitForMoves shows the progress of the moves until finished returns true or an error. It waits through elections and restarts.
func waitForMoves(cmd *cobra.Command, a *admin.Conn, begins logBegins, finished func(*protocol.Placement) (bool, error)) error {
	bar := render.StartProgress(cmd, "moving")
	defer bar.Stop()
	var lastSteps int
	var lastBytes int64
	for advanced, noticed := time.Now(), ""; ; {
		p, err := clusteradmin.Placement(cmd.Context(), a)
		why := ""
		if err != nil {
			why = err.Error()
		} else {
			if done, err := finished(p); done || err != nil {
				return err
			}
			steps, bytes := sizeOf(begins.moves(p))
			if steps != lastSteps || bytes < lastBytes {
				advanced = time.Now()
			}
			lastSteps, lastBytes, why = steps, bytes, blocker(p)
			bar.Total.Store(max(bar.Total.Load(), bytes))
			bar.Done.Store(bar.Total.Load() - bytes)
			bar.Copied.Store(bar.Done.Load())
		}
		if time.Since(advanced) > stallTimeout {
			return fmt.Errorf("no progress for %s: %s. The controllers continue when they can: see 'goddard cluster placement'", stallTimeout,
				cmp.Or(why, "the logs and /readyz of the servers may say why"))
		}
		if why != "" && why != noticed && cmd.Context().Err() == nil {
			bar.Notice("waiting: " + why)
		}
		noticed = why
		select {
		case <-cmd.Context().Done():
			return errMovesGoOn
		case <-time.After(movePoll):
		}
	}
}

// blocker returns what keeps a move from proceeding, or "".
func blocker(p *protocol.Placement) string {
	for i := range p.Groups {
		g := &p.Groups[i]
		if !g.Moving() {
			continue
		}
		if g.Master() == nil {
			return "group " + g.Name + " has no master"
		}
		if g.LacksSuccessor() {
			return fmt.Sprintf("no replica that stays can take over group %s. 'goddard cluster elect %[1]s --id ID' names what a replica lacks, "+
				"and elects the replica if only settings differ", g.Name)
		}
		for _, r := range g.Replicas {
			if s := p.Server(r.Server); r.Move != protocol.MoveLeaving && s != nil && !s.Responds {
				return "the server " + r.Server + " does not respond"
			}
			if r.LastCopy && !r.Master {
				return fmt.Sprintf("%s has the last copy of some messages of group %s. To give them up, run "+
					"'goddard cluster elect %[2]s --id ID --accept-loss queues' with the id of the master",
					r.Server, g.Name)
			}
			if r.Move == protocol.MoveCopying && r.Runs && r.Full {
				return "the disk of " + r.Server + " has too little space for group " + g.Name
			}
		}
	}
	return ""
}
