// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// groupRemoval is a run of cluster remove-group.
type groupRemoval struct {
	command.ClusterFlags
	confirm       command.Confirmation
	settle        command.Settling
	force, dryRun bool
}

// refusedRemoval marks the error of the first check, which also fails for a wrong name.
type refusedRemoval struct{ error }

func (e refusedRemoval) Unwrap() error { return e.error }

func newClusterRemoveGroup() *cobra.Command {
	var r groupRemoval
	cmd := &cobra.Command{
		Use:   "remove-group GROUP",
		Short: "Drain a broker group and remove it from the cluster",
		Long: "Remove a broker group from a cluster with --replicas. Producers stop writing to it, and the command\n" +
			"waits until consumers have consumed what it has, as 'goddard broker drain' does. Then its brokers\n" +
			"stop on all servers. Their stores are kept: delete the directories store-GROUP when you no longer\n" +
			"need them.\n\n" +
			"This is refused while a topic has queues in no other group, or the group has dead letters or\n" +
			"messages of a topic without a consumer group, and while one of its ordered topics is in use. After\n" +
			"Ctrl-C, run the command again, or 'goddard broker drain GROUP --undo'.",
		Example: "  goddard cluster remove-group broker-f",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, done, err := r.Open()
			if err != nil {
				return err
			}
			defer done()
			if err := r.run(cmd, a, args[0]); errors.Is(err, context.Canceled) {
				return fmt.Errorf("interrupted: the group may remain without producers; run the command again to continue, or 'goddard broker drain %s --undo'", args[0])
			} else if errors.As(err, new(refusedRemoval)) {
				return r.ExplainBroker(cmd.Context(), args[0], err)
			} else if err != nil {
				return r.Explain(err)
			}
			outcome := "removed"
			if r.dryRun {
				outcome = "would be removed"
			}
			if r.Output.Value == "json" {
				return render.PrintJSON(cmd.OutOrStdout(), map[string]any{"group": args[0], "done": outcome})
			}
			_, err = render.Fprintln(cmd.OutOrStdout(), args[0], outcome)
			return err
		},
	}
	r.AddForControllers(cmd)
	r.settle.AddTo(cmd)
	cmd.Flags().BoolVar(&r.force, "force", false,
		"remove the group at once, even if it has no master; its undelivered messages are lost")
	r.confirm.AddTo(cmd)
	command.DryRunFlag(cmd, &r.dryRun)
	return cmd
}

func (r *groupRemoval) run(cmd *cobra.Command, a *admin.Conn, group string) error {
	ctx := cmd.Context()
	q := &protocol.ChangePlacementRequest{Action: protocol.PlacementRemoveGroup, Group: group, DryRun: true}
	if _, err := clusteradmin.ChangePlacement(ctx, a, q); err != nil {
		return refusedRemoval{err}
	}
	if master, _, err := masterOfGroup(ctx, a, group); err == nil { // without a master, only --force removes the group
		warnOfHistory(ctx, a, master)
	}
	question := fmt.Sprintf("Remove group %s with the messages that it has not delivered?", group)
	if !r.force {
		keyed, err := checkGroupRemoval(cmd, a, group, false)
		if err != nil {
			return err
		}
		if len(keyed) > 0 {
			cmd.PrintErrf("keys of these topics go to other queues: %s\n", strings.Join(keyed, ", "))
		}
		question = fmt.Sprintf("Drain group %s and remove it?", group)
	}
	if r.dryRun {
		return nil
	}
	if err := r.confirm.Confirm(cmd, change.Known{Asks: change.AskPerson}, question); err != nil {
		return err
	}
	if master, _, err := masterOfGroup(ctx, a, group); err == nil && !r.force { // drainGroup repeats this after other errors.
		if err := clusteradmin.SetBrokerWritable(ctx, a, master, false); errors.Is(err, protocol.ErrWouldReorder) {
			return fmt.Errorf("%w\nTo force only that, run 'goddard broker drain %s --force' first", err, group)
		}
	}
	if err := clusteradmin.DropFromOrder(ctx, a, group); err != nil {
		return err
	}
	if !r.force {
		if err := drainGroup(cmd, a, group, r.settle.Time); err != nil {
			return err
		}
		if _, err := checkGroupRemoval(cmd, a, group, true); err != nil { // the wait may have taken hours
			return err
		}
	}
	q.DryRun = false
	_, err := clusteradmin.ChangePlacement(ctx, a, q)
	if err != nil {
		if p, again := clusteradmin.Placement(ctx, a); again == nil && p.Group(group) == nil {
			return nil // only the response was lost
		}
	}
	return err
}

// warnOfHistory names the tiered topics whose history leaves with the group of a master.
func warnOfHistory(ctx context.Context, a *admin.Conn, master admin.Broker) {
	warnings, err := safety.BrokerRemoval(ctx, a, master)
	if warnings.Notify(a); err != nil {
		a.Notice("cannot check whether %s has tiered history, which would become unreadable: %v", master.Name, err)
	}
}

// masterOfGroup returns the master of a group, and the placement.
func masterOfGroup(ctx context.Context, a *admin.Conn, group string) (admin.Broker, *protocol.Placement, error) {
	p, err := clusteradmin.Placement(ctx, a)
	if err != nil {
		return admin.Broker{}, nil, err
	}
	if g := p.Group(group); g != nil && g.Master() != nil {
		return clusteradmin.MasterOf(g), p, nil
	}
	return admin.Broker{}, nil, fmt.Errorf("group %s has no master: start its servers, or use --force if they are lost", group)
}

// checkGroupRemoval returns an error if topics, dead letters or unread messages would leave with a group. Until the group is drained, consumer groups
// may be behind. keyed are its ordered and deduplicated topics.
func checkGroupRemoval(cmd *cobra.Command, a *admin.Conn, group string, drained bool) (keyed []string, err error) {
	ctx := cmd.Context()
	force := fmt.Sprintf("run 'goddard broker drain %s', and repeat this command with --force", group)
	err = waitAtMost(cmd, failoverWait, "waiting: ", func() error {
		var only []string
		master, p, err := masterOfGroup(ctx, a, group)
		if err == nil {
			only, keyed, err = clusteradmin.TopicsOnlyAt(ctx, a, p, group)
		}
		if err != nil {
			return unlessRefused(err)
		}
		if len(only) > 0 {
			return fmt.Errorf("no other group has the topics %s. Use 'goddard topic expand' or 'goddard topic delete' first", strings.Join(only, ", "))
		}
		if dead, err := groupadmin.AllDeadLetters(ctx, a, admin.Target{Cluster: master.Cluster, Broker: group}); err != nil {
			return unlessRefused(err)
		} else if len(dead) > 0 {
			return fmt.Errorf("it has dead letters, see 'goddard dlq list -b %s'. Resend or export them, %s", group, force)
		}
		unread, err := clusteradmin.UnreadAt(ctx, a, master)
		if err != nil {
			return unlessRefused(err)
		}
		for _, topic := range slices.Sorted(maps.Keys(unread)) {
			err := fmt.Errorf("topic %s: %v. If nobody needs such messages, %s", topic, unread[topic], force)
			if unread[topic].Unread[""] > 0 {
				return err
			} else if drained {
				return command.WaitFor(err) // for the first commit of a consumer group
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("%s was not removed: %w", group, err)
	}
	return keyed, nil
}

// drainGroup is drain for a group whose master can change. Another master may not know that producers must not write to it.
func drainGroup(cmd *cobra.Command, a *admin.Conn, group string, quiet time.Duration) error {
	var d draining
	var closed admin.Broker
	return command.WaitWhile(cmd, "waiting for ", func() error {
		master, _, err := masterOfGroup(cmd.Context(), a, group)
		if err != nil {
			return command.WaitFor(fmt.Errorf("a master: %w", err))
		}
		if master != closed {
			if err := clusteradmin.SetBrokerWritable(cmd.Context(), a, master, false); err != nil {
				return err
			}
			closed, d = master, draining{}
		}
		err = d.check(cmd.Context(), a, master, quiet)
		if _, waits := errors.AsType[command.Waiting](err); err != nil && !waits {
			if now, _, _ := masterOfGroup(cmd.Context(), a, group); now != master {
				return command.WaitFor(fmt.Errorf("the next master: %w", err))
			}
		}
		return err
	})
}
