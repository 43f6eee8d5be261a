// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
)

func newOffsetSkip() *cobra.Command {
	var f offsetFlags
	var queue string
	var count int64
	cmd := &cobra.Command{
		Use:   "skip GROUP TOPIC",
		Short: "Let a group skip the messages that wait for it",
		Long: "Let a group skip all messages of a topic that it has not consumed yet, or with --count only the next ones of a queue. The\n" +
			"messages remain in the topic; 'goddard offset reset' returns to them.",
		Example: "  goddard offset skip billing orders\n" +
			"  goddard offset skip billing orders --queue broker-a:3 --count 1",
		RunE: func(cmd *cobra.Command, args []string) error {
			q, err := parseQueueRef(args[1], queue)
			if err != nil {
				return err
			}
			given := cmd.Flags().Changed("count")
			switch {
			case given && q == nil:
				return errors.New("--count needs --queue")
			case given && count < 1:
				return fmt.Errorf("--count=%d: want at least 1", count)
			}
			return f.run(cmd, func(a *admin.Conn) (*groupadmin.OffsetPlan, error) {
				if given {
					return groupadmin.PlanSkip(cmd.Context(), a, f.target, args[0], args[1], *q, count)
				}
				if q == nil {
					return groupadmin.PlanSkipAll(cmd.Context(), a, f.target, args[0], args[1])
				}
				return groupadmin.PlanReset(cmd.Context(), a, f.target, args[0], args[1], q, groupadmin.Position{Latest: true})
			})
		},
	}
	f.addTo(cmd)
	cmd.Flags().StringVar(&queue, "queue", "", "only this queue, BROKER:NUMBER")
	cmd.Flags().Int64Var(&count, "count", 0, "number of messages to skip (default: all)")
	return cmd
}
