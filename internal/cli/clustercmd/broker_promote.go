// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cluster/migration"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// readyTimeout is how long a slave that has the messages may need to copy the topics, groups and offsets.
const readyTimeout = 2 * time.Minute

func NewBrokerPromote() *cobra.Command {
	var f command.ClusterFlags
	var settle time.Duration
	var accepted []string
	cmd := &cobra.Command{
		Use:   "promote [BROKER]",
		Short: "Make a Goddard slave the master instead of a Java broker",
		Long: "Make a Goddard slave the master of its replica group, whose master is a Java broker (RocketMQ),\n" +
			"without losing a message. BROKER is the brokerName of the group or, if it has several Goddard\n" +
			"slaves, the HOST:PORT of one of them.\n\n" +
			"The command waits until the slave has the messages. Then it redirects clients to the slave, which\n" +
			"forwards to the Java broker. After the route refresh of all clients, the Java broker stops accepting\n" +
			"messages, the slave copies the last ones and becomes the master. Sends wait for about a second at\n" +
			"this moment, and none fails.\n\n" +
			"The command refuses to continue if data or a feature of the Java broker would be lost: see\n" +
			"'goddard migrate check'. If a step fails, or after Ctrl-C, the Java broker is the master as before.\n\n" + command.OptionalBroker,
		Example: "  goddard broker promote -n ns1:9876",
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := f.Broker(cmd.Context(), args)
			if err != nil {
				return err
			}
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			t, err := clusteradmin.PrepareTakeover(cmd.Context(), a, f.Target.Cluster, name)
			if err != nil {
				return f.Explain(err)
			}
			found, err := t.Check(cmd.Context())
			if err != nil {
				return f.Explain(err)
			}
			if err := allowMove(cmd, found, migration.Live, accepted); err != nil {
				return err
			}
			t.Accepted = accepted
			if err := takeOver(cmd, t, settle); err != nil {
				ctx, cancel := context.WithTimeout(context.WithoutCancel(cmd.Context()), 2*f.Timeout)
				defer cancel()
				if undoErr := t.Undo(ctx); undoErr != nil {
					return errors.Join(err, undoErr)
				}
				return fmt.Errorf("%w; %s is the master as before", err, t.Old)
			}
			if err := t.Finish(cmd.Context()); err != nil {
				return fmt.Errorf("%w; %s has all messages: restart it with brokerRole=ASYNC_MASTER", err, t.New)
			}
			return reportBroker(cmd, f.Output.Value, t.New.Broker, "promoted", fmt.Sprintf("it is the master now. Stop the Java broker %s, which accepts no messages any more", t.Old.Addr))
		},
	}
	f.AddWithoutBroker(cmd, "text", "json")
	cmd.Flags().DurationVar(&settle, "settle", 35*time.Second,
		"time to wait for the route refresh of all clients; must exceed their pollNameServerInterval")
	addAcceptFlag(cmd, &accepted)
	return cmd
}

// takeOver does everything that can be undone.
func takeOver(cmd *cobra.Command, t *clusteradmin.Takeover, settle time.Duration) error {
	err := command.WaitWhile(cmd, "waiting for ", func() error {
		behind, err := t.Behind(cmd.Context())
		if err == nil && behind > clusteradmin.SmallLag {
			return command.WaitFor(fmt.Errorf("%s to copy %s", t.New, textvalue.FormatBytes(behind)))
		}
		return err
	})
	if err != nil {
		return err
	}
	var redirected time.Time
	began := time.Now()
	err = command.WaitWhile(cmd, "waiting for ", func() error {
		if err := t.Redirect(cmd.Context()); errors.Is(err, clusteradmin.ErrNotReady) {
			if time.Since(began) > settle+readyTimeout {
				return fmt.Errorf("%w: the log of %s has the reason", err, t.New)
			}
			return command.WaitFor(err)
		} else if err != nil {
			return err
		}
		if redirected.IsZero() {
			redirected = time.Now()
		}
		if time.Since(redirected) < settle {
			return command.WaitFor(fmt.Errorf("clients to send to %s", t.New))
		}
		return nil
	})
	if err != nil {
		return err
	}
	return t.StopWrites(cmd.Context())
}
