// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

func newOffsetReset() *cobra.Command {
	var f offsetFlags
	var to, asOf, queue string
	cmd := &cobra.Command{
		Use:   "reset GROUP TOPIC (--to POSITION | --as-of TIME)",
		Short: "Let a group consume a topic from another position",
		Long: "Let a group consume a topic from another position. A time after --to selects messages by when they were\n" +
			"stored. --as-of puts the group back to where it was at a time, or up to about 15 s earlier. That repeats\n" +
			"all that it has consumed since, and undoes later skips and resets. To repeat only what the group has\n" +
			"consumed in some time, see 'goddard group replay'.",
		Example: "  goddard offset reset billing orders --to 2026-01-31T08:00:00\n" +
			"  goddard offset reset billing orders --as-of 20m\n" +
			"  goddard offset reset billing orders --to beginning --dry-run\n" +
			"  goddard offset reset billing orders --to 4711 --queue 3",
		RunE: func(cmd *cobra.Command, args []string) error {
			at, err := resetPosition(to, asOf, time.Now())
			if err != nil {
				return err
			}
			if at.Offset != nil && queue == "" {
				return fmt.Errorf("--to %s: an offset needs --queue, because each queue has its own; a time needs an @ before the number", to)
			}
			q, err := f.queueRef(cmd, args[1], queue)
			if err != nil {
				return err
			}
			return f.run(cmd, &change.Move{Group: args[0], Topic: args[1], Queue: q, To: &at})
		},
	}
	f.addTo(cmd)
	cmd.Flags().StringVar(&to, "to", "", "beginning, latest, a time (2026-01-31T08:00:00, @SECONDS, @MILLISECONDS), a duration before now (10m), or an OFFSET")
	cmd.Flags().StringVar(&asOf, "as-of", "", "where the group was at a time, or at a duration before now")
	cmd.Flags().StringVar(&queue, "queue", "", "only this queue: "+command.QueueSyntax)
	return cmd
}

// resetPosition parses the flags --to and --as-of.
func resetPosition(to, asOf string, now time.Time) (groupadmin.Position, error) {
	if asOf == "" {
		return ParsePosition(to, now)
	}
	at, err := command.ParseTime(asOf, now)
	switch {
	case to != "":
		return groupadmin.Position{}, errors.New("--as-of cannot be used together with --to")
	case err != nil:
		return groupadmin.Position{}, fmt.Errorf("--as-of %s: %w", asOf, err)
	case at.After(now):
		return groupadmin.Position{}, fmt.Errorf("--as-of %s: that time is in the future", asOf)
	}
	return groupadmin.Position{AsOf: at}, nil
}

// ParsePosition parses the flag --to.
func ParsePosition(text string, now time.Time) (groupadmin.Position, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "":
		return groupadmin.Position{}, errors.New("no position: use --to beginning, latest, a time or an offset")
	case "beginning", "earliest", "start":
		return groupadmin.Position{}, nil
	case "latest", "end":
		return groupadmin.Position{Latest: true}, nil
	}
	if n, err := textvalue.Int(text, 64); err == nil {
		if n < 0 {
			return groupadmin.Position{}, fmt.Errorf("--to %s: an offset cannot be negative", text)
		}
		return groupadmin.Position{Offset: &n}, nil
	}
	at, err := command.ParseTime(text, now)
	if err != nil {
		return groupadmin.Position{}, fmt.Errorf("--to %s: %w; or beginning, latest or an offset", text, err)
	}
	return groupadmin.Position{At: at}, nil
}
