// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package storecmd

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/inspect"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func newDumpCommitLog() *cobra.Command {
	var f dumpFlags
	var long, noBody bool
	cmd := &cobra.Command{
		Use:   "commitlog PATH...",
		Short: "Print the messages of a commit log",
		Long: "Print the messages of a commit log in the order in which they were stored. If the log is in several\n" +
			"directories (storePathCommitLog), specify all of them. Offsets are physical: bytes from the start of\n" +
			"the log.",
		Example: "  goddard dump commitlog goddard-data --max 10\n" +
			"  goddard dump commitlog store --topic orders --key A-1001 --long\n" +
			"  goddard dump commitlog store/commitlog/00000000001073741824 -o json | jq .topic",
		RunE: func(cmd *cobra.Command, args []string) error {
			return runDump(cmd, &f, args[0], func(d *dump) error {
				return (&logDump{dump: d, long: long, noBody: noBody}).run(args)
			})
		},
	}
	f.addTo(cmd)
	f.topicFlag(cmd)
	f.queueFlag(cmd)
	f.rangeFlags(cmd, "physical")
	f.keyFlag(cmd, "only messages with this `key` or unique id")
	f.maxFlag(cmd, "messages")
	cmd.Flags().BoolVarP(&long, "long", "l", false, "print all fields and the whole body of each message")
	cmd.Flags().BoolVar(&noBody, "no-body", false, "do not print bodies")
	return cmd
}

type logDump struct {
	*dump
	long, noBody bool
	file         string // path that was printed last
}

func (d *logDump) run(paths []string) error {
	log, err := inspect.OpenLog(paths...)
	if err != nil {
		return err
	}
	defer log.Close()
	return log.Walk(d.ctx, d.from, d.until(), d.piece)
}

func (d *logDump) piece(p *inspect.Piece) error {
	if p.Kind != inspect.RecordPiece {
		return d.other(p)
	}
	d.damage += d.pending // not at the end of the log
	d.pending = 0
	if len(p.Faults) > 0 {
		d.damage++
	}
	if !d.wants(p.Record) {
		return nil
	}
	if err := d.record(p); err != nil {
		return err
	}
	return d.show()
}

func (d *logDump) wants(r *message.Record) bool {
	return (d.topic == "" || string(r.Topic) == d.topic) && (d.queue < 0 || r.QueueID == d.queue) && (d.key == "" || hasKey(r.Properties, d.key))
}

func hasKey(properties []byte, key string) bool {
	if unique, ok := message.FindProperty(properties, message.PropUniqueKey); ok && string(unique) == key {
		return true
	}
	keys, _ := message.FindProperty(properties, message.PropKeys)
	for one := range bytes.SplitSeq(keys, []byte(message.KeySeparator)) {
		if string(one) == key {
			return true
		}
	}
	return false
}

// pieceLine is the JSON output for a part of the log without a record.
type pieceLine struct {
	Kind   string `json:"kind"`
	File   string `json:"file"`
	Offset int64  `json:"offset"` // physical
	Bytes  int64  `json:"bytes"`
	Reason string `json:"reason,omitempty"`
}

// other prints a part of the log without a record. If messages are filtered, it prints only damaged parts.
func (d *logDump) other(p *inspect.Piece) error {
	kind, text := "", ""
	switch p.Kind {
	case inspect.BlankPiece:
		kind, text = "blank", "blank record up to the end of the file"
	case inspect.UnusedPiece:
		kind, text = "unused", "never written: zeros up to the end of the file"
	case inspect.DamagedPiece:
		kind, text = "damaged", "DAMAGED: no record: "+p.Reason
		d.pending++
	default:
		kind, text = "missing", "MISSING: "+p.Reason
		d.pending++
	}
	if filtered := d.topic != "" || d.queue >= 0 || d.key != ""; filtered && (kind == "blank" || kind == "unused") {
		return nil
	}
	if d.json {
		return d.object(pieceLine{kind, p.Path(), p.Offset, p.Size, p.Reason})
	}
	if err := d.head(p); err != nil {
		return err
	}
	return d.line("%14d %8d  %s", p.Offset, p.Size, text)
}

// head prints the path of a file before its first piece.
func (d *logDump) head(p *inspect.Piece) error {
	if p.Path() == d.file || p.File == nil {
		return nil
	}
	d.file = p.Path()
	if d.long {
		return d.line("%s (%d bytes)", d.file, p.File.Size)
	}
	return d.line("%s (%d bytes)\n%14s %8s  %-23s  %s", d.file, p.File.Size, "OFFSET", "SIZE", "STORED", "TOPIC/QUEUE@NUMBER, PROPERTIES | BODY")
}

func (d *logDump) record(p *inspect.Piece) error {
	if d.json {
		return d.object(d.recordLine(p))
	}
	if err := d.head(p); err != nil {
		return err
	}
	if d.long {
		return d.block(p)
	}
	r := p.Record
	var text strings.Builder
	render.Fprintf(&text, "%14d %8d  %-23s  %s/%d@%d", p.Offset, p.Size, render.MillisText(r.StoreTimestamp), render.Readable(string(r.Topic)), r.QueueID, r.QueueOffset)
	if flags := sysFlags(r.SysFlag); len(flags) > 0 {
		render.Fprintf(&text, " [%s]", strings.Join(flags, " "))
	}
	for _, fault := range p.Faults {
		render.Fprintf(&text, "  DAMAGED: %s", fault)
	}
	message.EachProperty(r.Properties, func(name, value []byte) bool {
		render.Fprintf(&text, "  %s=%s", render.Readable(string(name)), render.Readable(string(value)))
		return true
	})
	if !d.noBody {
		body, err := decompressedBody(r)
		if err != nil {
			render.Fprintf(&text, "  BODY AS STORED: %v", err)
		}
		render.Fprintf(&text, "  | %s", preview(body))
	}
	return d.line("%s", render.Lines(text.String()))
}

// block prints all fields of a message, one per line.
func (d *logDump) block(p *inspect.Piece) error {
	r := p.Record
	var text strings.Builder
	field := func(name, format string, args ...any) {
		render.Fprintf(&text, "  %-11s %s\n", name, fmt.Sprintf(format, args...))
	}
	render.Fprintf(&text, "%d, %d bytes\n", p.Offset, p.Size)
	for _, fault := range p.Faults {
		field("DAMAGED", "%s", fault)
	}
	field("topic", "%s, queue %d, number %d", render.Readable(string(r.Topic)), r.QueueID, r.QueueOffset)
	field("offset id", "%s", message.OffsetID(r.StoreHost, p.Offset))
	field("stored", "%s at %s", render.MillisText(r.StoreTimestamp), r.StoreHost)
	field("born", "%s at %s", render.MillisText(r.BornTimestamp), r.BornHost)
	field("flags", "%#x %s; the application's %d", r.SysFlag, strings.Join(sysFlags(r.SysFlag), " "), r.Flag)
	if r.ReconsumeTimes != 0 || r.PreparedOffset != 0 {
		field("retried", "%d times; half message at %d", r.ReconsumeTimes, r.PreparedOffset)
	}
	message.EachProperty(r.Properties, func(name, value []byte) bool {
		field("property", "%s=%s", render.Readable(string(name)), render.Readable(string(value)))
		return true
	})
	body, err := decompressedBody(r)
	field("body", "%d bytes stored, checksum %08x", len(r.Body), r.BodyCRC)
	if err != nil {
		field("as stored", "%v", err)
	}
	if !d.noBody && len(body) > 0 {
		render.Fprintf(&text, "%s\n", render.Readable(string(body)))
	}
	return d.line("%s", render.Lines(text.String()))
}

// RecordLine is the JSON output for a message.
type RecordLine struct {
	Kind           string            `json:"kind"`
	File           string            `json:"file"`
	Offset         int64             `json:"offset"` // physical
	Bytes          int64             `json:"bytes"`
	Version        int               `json:"version"`
	Topic          string            `json:"topic"`
	Queue          int32             `json:"queue"`
	QueueOffset    int64             `json:"queueOffset"`
	OffsetID       string            `json:"offsetId"`
	StoredAt       string            `json:"storedAt"`
	StoreHost      string            `json:"storeHost"`
	BornAt         string            `json:"bornAt"`
	BornHost       string            `json:"bornHost"`
	Flag           int32             `json:"flag"`
	SysFlag        int32             `json:"sysFlag"`
	SysFlags       []string          `json:"sysFlags,omitempty"`
	ReconsumeTimes int32             `json:"reconsumeTimes"`
	PreparedOffset int64             `json:"preparedOffset"`
	Properties     map[string]string `json:"properties"`
	BodyBytes      int               `json:"bodyBytes"` // as stored
	BodyCRC        uint32            `json:"bodyCRC"`
	Body           *string           `json:"body,omitempty"` // decompressed
	BodyBase64     []byte            `json:"bodyBase64,omitempty"`
	Faults         []string          `json:"faults,omitempty"`
}

func (d *logDump) recordLine(p *inspect.Piece) RecordLine {
	r := p.Record
	line := RecordLine{
		Kind: "record", File: p.Path(), Offset: p.Offset, Bytes: p.Size, Version: 1, Topic: string(r.Topic), Queue: r.QueueID,
		QueueOffset: r.QueueOffset, OffsetID: message.OffsetID(r.StoreHost, p.Offset), StoredAt: render.MillisJSON(r.StoreTimestamp),
		StoreHost: render.HostText(r.StoreHost), BornAt: render.MillisJSON(r.BornTimestamp), BornHost: render.HostText(r.BornHost), Flag: r.Flag, SysFlag: r.SysFlag,
		SysFlags: sysFlags(r.SysFlag), ReconsumeTimes: r.ReconsumeTimes, PreparedOffset: r.PreparedOffset,
		Properties: message.ParseProperties(r.Properties), BodyBytes: len(r.Body), BodyCRC: r.BodyCRC, Faults: p.Faults,
	}
	if r.Magic == message.MagicV2 {
		line.Version = 2
	}
	if d.noBody {
		return line
	}
	body, err := decompressedBody(r)
	if err != nil {
		line.Faults = append(slices.Clone(line.Faults), err.Error())
	}
	if utf8.Valid(body) {
		line.Body = new(string(body))
	} else {
		line.BodyBase64 = body
	}
	return line
}

// decompressedBody returns the decompressed body of a record. If that fails, it returns the stored body and an error.
func decompressedBody(r *message.Record) ([]byte, error) {
	body, err := message.Decompress(r.Body, r.SysFlag, message.DefaultMaxDecompressed)
	if err != nil {
		return r.Body, err
	}
	return body, nil
}

// preview returns the start of a body on one line.
func preview(body []byte) string {
	const most = 80
	if len(body) <= most {
		return render.Readable(string(body))
	}
	cut := body[:most]
	for len(cut) > most-utf8.UTFMax && !utf8.Valid(cut) { // do not split a character
		cut = cut[:len(cut)-1]
	}
	if !utf8.Valid(cut) {
		cut = body[:most]
	}
	return fmt.Sprintf("%s... (%d bytes)", render.Readable(string(cut)), len(body))
}

// sysFlags returns the names of the bits in a sysFlag.
func sysFlags(sysFlag int32) []string {
	var names []string
	switch message.Transaction(sysFlag) {
	case message.TransactionPrepared:
		names = append(names, "prepared")
	case message.TransactionCommit:
		names = append(names, "committed")
	case message.TransactionRollback:
		names = append(names, "rolled-back")
	}
	if sysFlag&message.FlagCompressed != 0 {
		switch sysFlag & message.CompressionMask {
		case 0, message.CompressionZlib:
			names = append(names, "zlib")
		case message.CompressionLZ4:
			names = append(names, "lz4")
		case message.CompressionZstd:
			names = append(names, "zstd")
		default:
			names = append(names, "compressed")
		}
	}
	for _, bit := range []struct {
		bit  int32
		name string
	}{{message.FlagMultiTags, "multi-tags"}, {message.FlagInnerBatch, "batch"}, {message.FlagNeedUnwrap, "unwrap"}} {
		if sysFlag&bit.bit != 0 {
			names = append(names, bit.name)
		}
	}
	return names
}
