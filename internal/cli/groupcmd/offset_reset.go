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
	var to, queue string
	cmd := &cobra.Command{
		Use:   "reset GROUP TOPIC --to POSITION",
		Short: "Let a group consume a topic from another position",
		Example: "  goddard offset reset billing orders --to 2026-01-31T08:00:00\n" +
			"  goddard offset reset billing orders --to beginning --dry-run\n" +
			"  goddard offset reset billing orders --to 4711 --queue 3",
		RunE: func(cmd *cobra.Command, args []string) error {
			at, err := ParsePosition(to, time.Now())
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
	cmd.Flags().StringVar(&queue, "queue", "", "only this queue: "+command.QueueSyntax)
	return cmd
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
