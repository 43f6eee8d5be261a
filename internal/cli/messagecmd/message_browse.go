// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"fmt"

	"github.com/spf13/cobra"
)

// newMessageBrowse returns the command message browse, which is consume without groups.
func newMessageBrowse() *cobra.Command {
	var f consumeFlags
	cmd := &cobra.Command{
		Use:   "browse TOPIC",
		Short: "Print the existing messages of a topic",
		Long: "Print the existing messages of a topic, as 'goddard consume' does without a group. This does not\n" +
			"affect consumer groups.",
		Example: "  goddard message browse orders --from 10m --limit 20\n" +
			"  goddard message browse orders --queue 2 --from 1000 --output json",
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.max < 0 {
				return fmt.Errorf("--limit=%d: want 0 or more", f.max)
			}
			return f.run(cmd, args[0])
		},
	}
	f.Connection.AddTo(cmd)
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.from, "from", "", fromUsage+" (default: beginning)")
	flags.StringArrayVar(&f.queues, "queue", nil, queueUsage)
	flags.StringVar(&f.filter, "filter", "", filterUsage)
	flags.StringVar(&f.sql, "sql", "", sqlUsage)
	flags.IntVarP(&f.max, "limit", "m", 0, "maximum number of messages (default: no limit)")
	f.output.AddTo(cmd, "text", "json", "body")
	f.bodies.addTo(cmd)
	return cmd
}
