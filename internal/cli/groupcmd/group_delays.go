// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/groupcause"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// groupDelays is a part of the JSON forms of 'group check' and 'group describe'.
type groupDelays struct {
	Blocking    []blockingLine        `json:"blockingMessages,omitempty"`
	Throttled   map[string]int64      `json:"throttled,omitempty"` // messages per second, by group
	Paused      map[string][]string   `json:"paused,omitempty"`    // client ids and hosts, by group
	ParentWaits []protocol.ParentWait `json:"parentWaits,omitempty"`

	causes  []groupcause.Cause
	reports []findings.Report
}

// blockingLine is the JSON form of a blocking message. The fields from ID on are missing if the user may not read the message.
type blockingLine struct {
	Group  string `json:"group"`
	Topic  string `json:"topic"`
	Broker string `json:"broker"`
	protocol.BlockingMessage
	Remedy groupcause.Remedy `json:"remedy"`

	ID       string        `json:"id,omitempty"`
	Key      string        `json:"key,omitempty"`      // OrderKey, or else Keys
	OrderKey string        `json:"orderKey,omitempty"` // message group, sharding key or lite topic
	Keys     []string      `json:"keys,omitempty"`     // what 'message get --key' finds
	Stored   render.Moment `json:"storedAt,omitzero"`
}

// readDelays collects the delays in the results of some brokers, and finds the causes of their faults.
func readDelays(ctx context.Context, a *admin.Conn, t admin.Target, checks map[string]*protocol.GroupCheck) groupDelays {
	d := groupDelays{Throttled: map[string]int64{}, Paused: map[string][]string{}}
	for _, broker := range admin.SortedKeys(checks) {
		maps.Copy(d.Throttled, checks[broker].Throttled)
		maps.Copy(d.Paused, checks[broker].Paused)
		d.ParentWaits = append(d.ParentWaits, checks[broker].ParentWaits...)
	}
	finder := groupcause.Finder{Admin: a, Target: t}
	d.causes, _ = finder.Causes(ctx, groupcause.FaultsIn(checks))
	for i := range d.causes {
		for _, b := range d.causes[i].Blockers {
			line := blockingLine{Group: d.causes[i].Group, Topic: b.Topic, Broker: b.Broker, BlockingMessage: b.BlockingMessage, Remedy: b.Remedy}
			if !b.Stored.IsZero() {
				line.ID, line.Stored = b.ID, render.Moment(b.Stored.UnixMilli())
				line.OrderKey, line.Keys = b.OrderKey, b.Keys
				line.Key = cmp.Or(b.OrderKey, strings.Join(b.Keys, " "))
			}
			d.Blocking = append(d.Blocking, line)
		}
	}
	return d
}

// faultsAt returns the faults at a broker, except those that are only symptoms.
func (d *groupDelays) faultsAt(broker string) []protocol.GroupFault {
	faults := []protocol.GroupFault{}
	for i := range d.causes {
		for _, f := range d.causes[i].Parts {
			if f.Broker == broker {
				faults = append(faults, f.GroupFault)
			}
		}
	}
	return faults
}

// causeText describes a cause in one line.
func causeText(c *groupcause.Cause) string {
	switch {
	case c.Hangs:
		return fmt.Sprintf("the handler of client %s has not returned from an earlier message, with %s behind it: "+
			"a skip does not help, the member needs a restart", c.StuckMember(), render.Counted(c.Waiting, "message"))
	case len(c.Blockers) == 0:
		return c.Text
	}
	b := &c.Blockers[0]
	text := "the group"
	if b.Client != "" {
		text = "client " + b.Client
	}
	text += fmt.Sprintf(" does not get past the message at %s of topic %s", b.Place(), b.Topic)
	if !b.Stored.IsZero() {
		text += fmt.Sprintf(" (key %s, id %s, age %s)", cmp.Or(b.ShortKey(), "-"), b.ShortID(), max(time.Since(b.Stored), 0).Round(time.Second))
	}
	if len(c.Blockers) > 1 {
		text += fmt.Sprintf("; further blocking messages: %d", len(c.Blockers)-1)
	}
	return text
}

func (d *groupDelays) print(out io.Writer) error {
	var text strings.Builder
	for _, group := range admin.SortedKeys(d.Throttled) {
		render.Fprintf(&text, "Group %s is held back by its quota of %s per second, see 'goddard quota list'.\n", group, render.Counted(d.Throttled[group], "message"))
	}
	for _, w := range d.ParentWaits {
		render.Fprintf(&text, "Group %s keeps the order of topic %s, which has grown: it gets %s in %s after the earlier ones in %s.\n",
			w.Group, w.Topic, render.Counted(w.Waiting, "message"), render.Counted(int64(len(w.Queues)), "new queue"),
			render.Counted(int64(len(w.Parents)), "parent queue"))
	}
	printPaused(&text, d.Paused)
	if len(d.Blocking) > 0 {
		rows := render.Table{Head: []string{"GROUP", "TOPIC", "QUEUE", "OFFSET", "BLOCKING MESSAGE", "ORDERED WITHIN", "KEYS", "STORED", "DELIVERIES", "WAITING BEHIND IT"}}
		for _, b := range d.Blocking {
			waiting := fmt.Sprint(b.Waiting)
			if b.Beyond > 0 {
				waiting += fmt.Sprintf(", and %d of any key", b.Beyond)
			}
			stored, deliveries := "-", "-"
			if b.Stored != 0 {
				stored = b.Stored.Ago(time.Now())
			}
			if b.Deliveries > 0 { // Brokers do not count the deliveries of pulls.
				deliveries = fmt.Sprint(b.Deliveries)
			}
			rows.Add(b.Group, b.Topic, fmt.Sprintf("%s:%d", b.Broker, b.QueueID), fmt.Sprint(b.Offset), cmp.Or(render.Readable(b.ID), "-"), cmp.Or(render.Readable(b.OrderKey), "-"),
				cmp.Or(render.Readable(strings.Join(b.Keys, " ")), "-"), stored, deliveries, waiting)
		}
		text.WriteString("\n")
		if err := rows.Print(&text); err != nil {
			return err
		}
		advised := map[string]bool{}
		for i := range d.Blocking {
			if b := &d.Blocking[i]; !advised[b.Group] {
				advised[b.Group] = true
				b.printRemedy(&text)
			}
		}
	}
	_, err := io.WriteString(out, text.String())
	return err
}

// printRemedy prints the commands that show and skip the message, and what a skip achieves.
func (b *blockingLine) printRemedy(text *strings.Builder) {
	text.WriteString("\n")
	if b.OrderKey != "" {
		text.WriteString("ORDERED WITHIN is the message group, sharding key or lite topic, which --key does not search. ")
	}
	if b.ID != "" {
		render.Fprintf(text, "View the message:\n  goddard message get %s --topic '%s'\n", shellWord(b.ID), b.Topic)
	}
	if b.Client != "" {
		render.Fprintf(text, "See where the handler is:\n  goddard client describe '%s' %s --stack\n", b.Group, shellWord(b.Client))
	}
	if b.Remedy == groupcause.RemedyNoSkip {
		text.WriteString("The group has deliver.to=all, so it cannot skip a single message. Correct the handler, and restart the member.\n")
		return
	}
	render.Fprintf(text, "Correct the handler, or set the message aside:\n  goddard offset skip '%s' '%s' --queue %s:%d --offset %d --dead-letter\n",
		b.Group, b.Topic, b.Broker, b.QueueID, b.Offset)
	switch member := render.Readable(b.Client); b.Remedy {
	case groupcause.RemedyRepeats:
		render.Fprintf(text, "The queue then continues, and later messages that were handled are delivered again. "+
			"To free the hung handler, member %s needs a restart.\n", member)
	case groupcause.RemedyRestart:
		render.Fprintf(text, "A skip does not free the handler, so member %s needs a restart after it.\n", member)
	case groupcause.RemedyUnknown:
		render.Fprintf(text, "Member %s does not report its state. If it does not continue after the skip, it needs a restart.\n", member)
	}
}

// shellWord quotes a text that a client has chosen, such as an id, for the shell.
func shellWord(text string) string {
	return "'" + strings.ReplaceAll(render.Readable(text), "'", `'\''`) + "'"
}
