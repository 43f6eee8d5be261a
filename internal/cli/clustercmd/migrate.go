// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cluster/migration"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func NewMigrate() *cobra.Command {
	cmd := &cobra.Command{Use: "migrate", Short: "Plan the move of a RocketMQ cluster to Goddard"}
	cmd.AddCommand(newMigrateCheck())
	return cmd
}

// acceptedLosses is the flag --accept-loss.
type acceptedLosses []string

func addAcceptFlag(cmd *cobra.Command, accepted *[]string) {
	cmd.Flags().Var((*acceptedLosses)(accepted), "accept-loss", "continue despite these `rules` of 'goddard migrate check', or differing queues or settings; separated by commas")
}

func (a *acceptedLosses) Type() string { return "rules" }

func (a *acceptedLosses) String() string { return strings.Join(*a, ",") }

func (a *acceptedLosses) Set(text string) error {
	known := slices.Concat(migration.Losses(), protocol.AcceptableLacks)
	for name := range strings.SplitSeq(text, ",") {
		if !slices.Contains(known, name) {
			return fmt.Errorf("unknown rule %q: want %s", name, strings.Join(known, ", "))
		}
		*a = append(*a, name)
	}
	return nil
}

// allowMove returns an error if findings forbid a way. Otherwise it prints the warnings and the accepted losses.
func allowMove(cmd *cobra.Command, found migration.Findings, way migration.Way, accepted []string) error {
	if err := found.Refusal(way, accepted); errors.Is(err, migration.ErrLoss) {
		return fmt.Errorf("%w\nFollow these steps and run the command again, or add --accept-loss with the name of the rule", err)
	} else if err != nil {
		return err
	}
	for _, f := range found.For(way) {
		cmd.PrintErrf("warning: %s\n", f)
	}
	return nil
}
