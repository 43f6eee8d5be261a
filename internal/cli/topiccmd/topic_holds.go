// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topiccmd

import (
	"cmp"
	"io"
	"strconv"

	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// addHolds adds the groups for which retention keeps unread messages.
func (d *topicDescription) addHolds(holds map[string]protocol.LogHolds) {
	for i := range d.Brokers {
		b := &d.Brokers[i]
		b.UnreadHours = holds[b.Broker].UnreadHours
		b.Holds = holds[b.Broker].Holds
		b.Refused = holds[b.Broker].Refused
	}
}

func (d *topicDescription) printHolds(out io.Writer) error {
	table := render.Table{Head: []string{"BROKER", "GROUP", "UNREAD", "OLDEST", "SPACE HELD", "OF ITS SPACE", "SIZE", "STATE"}}
	found := false
	for _, b := range d.Brokers {
		if b.Refused {
			cause, remedy := "its unread messages fill the disk", protocol.HoldRemedy(d.Topic)
			if b.neverExpires() {
				cause, remedy = "the disk is full and its messages never expire", protocol.EndlessRemedy(d.Topic)
			}
			_, err := render.Fprintf(out, "\n%s refuses sends to this topic, because %s: %s\n", b.Broker, cause, remedy)
			if err != nil {
				return err
			}
		}
		for _, h := range b.Holds {
			found = true
			size := "-"
			if h.Bytes > 0 {
				size = textvalue.FormatBytes(h.Bytes)
			}
			table.Add(b.Broker, h.Group, strconv.FormatInt(h.Messages, 10), render.Moment(h.Oldest).String(),
				textvalue.FormatBytes(h.LogBytes), strconv.Itoa(h.Percent)+" %", size, cmp.Or(string(h.State), "-"))
		}
	}
	if !found {
		return nil
	}
	if _, err := render.Fprintf(out, "\nUnread messages that are kept:\n"); err != nil {
		return err
	}
	return table.Print(out)
}
