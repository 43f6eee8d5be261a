// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

func NewDLQ() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "dlq",
		Short: "Count, show and resend dead letters",
		Long: "A dead letter is a message that a consumer group failed to consume too many times. The broker stores\n" +
			"it in the topic %DLQ%GROUP. These commands never delete a dead letter. Retention deletes it, by\n" +
			"default after 72 hours (fileReservedTime). A dead letter that was not resent\n" +
			"stays while the disk has space, unless you have set a retention time.",
	}
	cmd.AddCommand(newDLQList(), newDLQReasons(), newDLQShow(), newDLQResend())
	return cmd
}

// ChoiceFlags holds the flags that select dead letters.
type ChoiceFlags struct {
	id, Key string
	offsets []string
	From    []string
	Until   string
}

func (f *ChoiceFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.id, "id", "", "only the message with this unique id, offset id, or offset id before its first retry")
	flags.StringVarP(&f.Key, "key", "k", "", "only messages with this key")
	flags.StringArrayVar(&f.offsets, "offset", nil, "only the dead letter at [BROKER:]QUEUE@OFFSET; can be repeated")
	flags.StringArrayVar(&f.From, "from", nil, "where to start: a time (2026-01-31T08:00:00, @SECONDS, @MILLISECONDS), a duration before now (10m), or\n"+
		"[BROKER:]QUEUE@OFFSET, which can be repeated and selects only the named queues")
	flags.StringVar(&f.Until, "until", "", "only messages that became dead letters before this time")
}

// Selection converts the flags.
func (f *ChoiceFlags) Selection(now time.Time) (messageadmin.Selection, error) {
	sel := messageadmin.Selection{ID: f.id, Key: f.Key}
	for _, text := range f.offsets {
		p, ok := parsePlace(text)
		if !ok {
			return sel, fmt.Errorf("--offset %s: want BROKER:QUEUE@OFFSET as 'goddard dlq show' prints it", text)
		}
		sel.Only = append(sel.Only, p)
	}
	for _, text := range f.From {
		if p, ok := parsePlace(text); ok {
			sel.From = append(sel.From, p)
			continue
		}
		at, err := command.ParseTime(text, now)
		if err != nil {
			return sel, fmt.Errorf("--from %s: %w; or BROKER:QUEUE@OFFSET", text, err)
		}
		if !sel.Since.IsZero() {
			return sel, fmt.Errorf("--from %s: only one time is allowed", text)
		}
		sel.Since = at
	}
	if f.Until != "" {
		at, err := textvalue.Clock{Now: now}.End(f.Until)
		if err != nil {
			return sel, fmt.Errorf("--until %s: %w", f.Until, err)
		}
		sel.Until = at
	}
	if err := textvalue.CheckRange(sel.Since, sel.Until); err != nil {
		return sel, fmt.Errorf("--from and --until: %w", err)
	}
	if len(sel.Only) > 0 && len(sel.From) > 0 {
		return sel, fmt.Errorf("--offset and --from %s cannot be used together", sel.From[0])
	}
	return sel, nil
}

// parsePlace parses BROKER:QUEUE@OFFSET or QUEUE@OFFSET.
func parsePlace(text string) (topicadmin.Place, bool) {
	queue, offset, found := strings.Cut(text, "@")
	if !found {
		return topicadmin.Place{}, false
	}
	var p topicadmin.Place
	if broker, number, ok := strings.CutLast(queue, ":"); ok {
		p.Broker, queue = broker, number
	}
	id, err := strconv.ParseInt(queue, 10, 32)
	if err != nil || id < 0 {
		return topicadmin.Place{}, false
	}
	p.QueueID = int32(id)
	if p.Offset, err = strconv.ParseInt(offset, 10, 64); err != nil || p.Offset < 0 {
		return topicadmin.Place{}, false
	}
	return p, true
}
