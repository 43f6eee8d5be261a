// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package storecmd

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/inspect"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func newDumpConsumeQueue() *cobra.Command {
	var f dumpFlags
	var summary bool
	cmd := &cobra.Command{
		Use:   "consumequeue PATH",
		Short: "Print the entries of consume queues",
		Long: "Print the entries of consume queues: the physical offset, size and tags code of each message. Entries of\n" +
			"SCHEDULE_TOPIC_XXXX contain the time at which the message is due instead of the tags code.",
		Example: "  goddard dump consumequeue goddard-data --summary\n" +
			"  goddard dump consumequeue store --topic orders --queue 0 --from 100 --to 120\n" +
			"  goddard dump consumequeue store/consumequeue/orders/0/00000000000000000000",
		RunE: func(cmd *cobra.Command, args []string) error {
			return runDump(cmd, &f, args[0], func(d *dump) error {
				return (&queueDump{dump: d, summary: summary}).run(args[0])
			})
		},
	}
	f.addTo(cmd)
	f.topicFlag(cmd)
	f.queueFlag(cmd)
	f.rangeFlags(cmd, "queue")
	f.maxFlag(cmd, "entries")
	cmd.Flags().BoolVarP(&summary, "summary", "s", false, "print one line per queue, without entries")
	return cmd
}

type queueDump struct {
	*dump
	summary bool
	q       *inspect.Queue
	due     bool // tags codes are due times
	first   int64
	end     int64 // number after the last entry
	units   int64
	faults  int64
}

func (d *queueDump) run(path string) error {
	queues, err := inspect.FindQueues(path)
	if err != nil {
		return err
	}
	if d.summary && !d.json {
		if err := d.line("%-48s %5s %14s %14s %14s %6s", "TOPIC", "QUEUE", "FIRST", "NEXT", "MESSAGES", "FILES"); err != nil {
			return err
		}
	}
	for _, q := range queues {
		if d.topic != "" && q.Topic != d.topic || d.queue >= 0 && q.ID != d.queue {
			continue
		}
		if err := d.one(q); err != nil {
			return err
		}
	}
	return nil
}

func (d *queueDump) one(q *inspect.Queue) error {
	d.q, d.due, d.first, d.end, d.units, d.faults = q, q.Topic == protocol.TopicSchedule, -1, q.First(), 0, 0
	if !d.summary && !d.json {
		if err := d.head(); err != nil {
			return err
		}
	}
	if err := q.Walk(d.ctx, d.from, d.until(), d.put); err != nil {
		return err
	}
	if d.summary {
		return d.sum()
	}
	return nil
}

func (d *queueDump) head() error {
	kind := ""
	if d.q.Batch() {
		kind = ", batches"
	}
	fourth := "TAGS CODE"
	if d.due {
		fourth = "DUE"
	}
	return d.line("%s, queue %d%s: %s\n%14s %14s %8s  %s", d.q.Topic, d.q.ID, kind, d.q.Location(), "OFFSET", "PHYSICAL", "SIZE", fourth)
}

// UnitLine is the JSON output for an entry, or for several invalid entries.
type UnitLine struct {
	Kind     string `json:"kind"`
	Topic    string `json:"topic"`
	Queue    int32  `json:"queue"`
	Offset   int64  `json:"offset"`
	Count    int64  `json:"count,omitempty"`
	Physical *int64 `json:"physicalOffset,omitempty"`
	Bytes    int32  `json:"bytes,omitempty"`
	TagsCode *int64 `json:"tagsCode,omitempty"`
	DueAt    string `json:"dueAt,omitempty"`
	StoredAt string `json:"storedAt,omitempty"` // batch queues, and entries in consumequeue_ext
	Beside   *int64 `json:"beside,omitempty"`   // offset of the entry in consumequeue_ext
	Bits     string `json:"filterBits,omitempty"`
	Number   *int64 `json:"number,omitempty"` // batch queues: number of the entry; offset is that of its first message
	Messages int32  `json:"messages,omitempty"`
	File     string `json:"file,omitempty"` // damaged file
	At       int64  `json:"at,omitempty"`   // position of the damage, bytes
	Reason   string `json:"reason,omitempty"`
}

func (d *queueDump) put(u *inspect.Units) error {
	switch u.Kind {
	case inspect.OneUnit:
		return d.unit(u)
	case inspect.Fillers:
		d.end = u.First + u.Count
		return d.many(u, "filler", fmt.Sprintf("filler without messages: %d entries", u.Count))
	case inspect.UnusedUnits:
		if d.q.Packed() { // the rest of a page takes no space
			return nil
		}
		return d.many(u, "unused", fmt.Sprintf("never written: space for %d entries", u.Count))
	case inspect.MissingUnits:
		d.damage++
		d.faults++
		return d.many(u, "missing", fmt.Sprintf("MISSING: %d entries: %s", u.Count, u.Reason))
	}
	d.damage++
	d.faults++
	d.end = u.First + u.Count
	return d.many(u, "damaged", fmt.Sprintf("DAMAGED: %d entries at byte %d of %s: %s", u.Count, u.At, u.Path, u.Reason))
}

func (d *queueDump) many(u *inspect.Units, kind, text string) error {
	switch {
	case d.summary:
		return nil
	case !d.json:
		return d.line("%14d %s", u.First, text)
	}
	line := UnitLine{Kind: kind, Topic: d.q.Topic, Queue: d.q.ID, Offset: u.First, Count: u.Count, Reason: u.Reason}
	if u.Reason != "" {
		line.File, line.At = u.Path, u.At
	}
	return d.object(line)
}

func (d *queueDump) unit(u *inspect.Units) error {
	if d.first < 0 {
		d.first = u.First
	}
	d.end = u.First + 1
	d.units++
	if d.summary {
		return nil
	}
	ext, err := d.ext(u)
	if err != nil {
		return err
	}
	if d.json {
		if err := d.object(d.unitLine(u, ext)); err != nil {
			return err
		}
		return d.show()
	}
	code := strconv.FormatInt(u.Unit.TagsCode, 10)
	if d.due {
		code = render.MillisText(u.Unit.TagsCode)
	}
	if ext != nil {
		code += "  " + ext.text()
	}
	if d.q.Batch() {
		code += fmt.Sprintf("  messages %d to %d, stored %s", u.Unit.Base, u.Unit.Base+int64(u.Unit.Count)-1, render.MillisText(u.Unit.StoreTimestamp))
	}
	if err := d.line("%14d %14d %8d  %s", u.First, u.Unit.PhysicalOffset, u.Unit.Size, code); err != nil {
		return err
	}
	return d.show()
}

// extEntry is the entry of a unit in consumequeue_ext.
type extEntry struct {
	at     int64 // offset
	stored int64 // ms
	bits   []byte
	fault  string // why it cannot be read
}

func (b *extEntry) text() string {
	switch {
	case b.fault != "":
		return fmt.Sprintf("DAMAGED: its entry in consumequeue_ext at %d is lost: %s", b.at, b.fault)
	case len(b.bits) == 0:
		return fmt.Sprintf("stored %s, ext at %d", render.MillisText(b.stored), b.at)
	}
	return fmt.Sprintf("stored %s, filter bits %x, ext at %d", render.MillisText(b.stored), b.bits, b.at)
}

// ext returns the entry of a unit in consumequeue_ext, nil if there is none. It replaces the address in the unit with the
// tags code.
func (d *queueDump) ext(u *inspect.Units) (*extEntry, error) {
	if d.q.Batch() || !u.Extended() {
		return nil, nil
	}
	at := u.ExtOffset()
	x, fault, err := d.q.ExtUnit(u.Unit.TagsCode)
	if err != nil {
		return nil, err
	}
	if fault != "" {
		d.damage++
		d.faults++
		return &extEntry{at: at, fault: fault}, nil
	}
	u.Unit.TagsCode = x.TagsCode
	return &extEntry{at: at, stored: x.StoreTimestamp, bits: x.Bits}, nil
}

func (d *queueDump) unitLine(u *inspect.Units, ext *extEntry) UnitLine {
	line := UnitLine{Kind: "unit", Topic: d.q.Topic, Queue: d.q.ID, Offset: u.First, Physical: &u.Unit.PhysicalOffset, Bytes: u.Unit.Size, TagsCode: &u.Unit.TagsCode}
	if d.due {
		line.DueAt = render.MillisJSON(u.Unit.TagsCode)
	}
	if ext != nil {
		line.Beside, line.Reason = &ext.at, ext.fault
		if ext.fault == "" {
			line.StoredAt, line.Bits = render.MillisJSON(ext.stored), fmt.Sprintf("%x", ext.bits)
		}
	}
	if d.q.Batch() {
		line.Offset, line.Number = u.Unit.Base, &u.First
		line.StoredAt, line.Messages = render.MillisJSON(u.Unit.StoreTimestamp), u.Unit.Count
	}
	return line
}

// queueSummaryLine is the JSON output for a queue with --summary.
type queueSummaryLine struct {
	Kind     string `json:"kind"`
	Topic    string `json:"topic"`
	Queue    int32  `json:"queue"`
	Batch    bool   `json:"batch,omitempty"`
	First    int64  `json:"first"` // number of the first entry
	Next     int64  `json:"next"`  // number after the last entry
	Messages int64  `json:"messages"`
	Files    int    `json:"files"`
	Damaged  int64  `json:"damaged,omitempty"` // number of damaged parts
}

func (d *queueDump) sum() error {
	first := max(d.first, d.q.First())
	if d.first < 0 {
		first = d.end
	}
	if d.json {
		return d.object(queueSummaryLine{"queue", d.q.Topic, d.q.ID, d.q.Batch(), first, d.end, d.units, len(d.q.Files), d.faults})
	}
	note := ""
	if d.q.Batch() {
		note = "  batches"
	}
	if d.faults > 0 {
		note += fmt.Sprintf("  %d DAMAGED parts", d.faults)
	}
	return d.line("%-48s %5d %14d %14d %14d %6d%s", render.Readable(d.q.Topic), d.q.ID, first, d.end, d.units, len(d.q.Files), note)
}
