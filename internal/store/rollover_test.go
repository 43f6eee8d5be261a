// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestMessagesLargerThanALogFile(t *testing.T) {
	t.Parallel()
	cfg := small(t.TempDir())
	s := open(t, cfg)
	put(t, s, msg("T", 0, "before"))
	long := msg("T", 0, "", message.PropKeys, strings.Repeat("k", message.MaxProperties-len(message.PropKeys)-2))
	batch := msg("T", 0, "")
	batch.Batch = true
	for range 70 {
		batch.Body = message.AppendBatchItem(batch.Body, message.BatchItem{Body: make([]byte, 1000)})
	}
	oneLong := msg("T", 0, "")
	oneLong.Batch, oneLong.Properties = true, message.AppendProperty(nil, "CLUSTER", "c")
	oneLong.Body = message.AppendBatchItem(nil, message.BatchItem{Body: []byte("short")})
	oneLong.Body = message.AppendBatchItem(oneLong.Body, message.BatchItem{Properties: long.Properties[:message.MaxProperties-3]})
	zeroEnd := msg("T", 0, "")
	zeroEnd.Properties = append([]byte("A\x01"), make([]byte, message.MaxProperties-2)...)
	zeroEndItem := msg("T", 0, "")
	zeroEndItem.Batch, zeroEndItem.Body = true, message.AppendBatchItem(nil, message.BatchItem{Properties: zeroEnd.Properties})
	prepared := msg("T", 0, "")
	prepared.Batch, prepared.SysFlag, prepared.Body = true, message.TransactionPrepared, oneLong.Body[:27]
	cut := msg("T", 0, "")
	cut.Batch, cut.Body = true, oneLong.Body[:30]
	tests := []struct {
		name string
		m    *Message
		want Status
	}{
		{"a record larger than a file", msg("T", 0, strings.Repeat("b", 64<<10)), MessageIllegal},
		{"a batch larger than a file", batch, MessageIllegal},
		{"a body larger than allowed", msg("T", 0, strings.Repeat("b", 5<<20)), MessageIllegal},
		{"properties of 32768 bytes", func() *Message { m := *long; m.Properties = append([]byte{'k'}, m.Properties...); return &m }(), PropertiesTooLong},
		{"properties that get their last byte from the store", zeroEnd, PropertiesTooLong},
		{"the same in a batch", zeroEndItem, PropertiesTooLong},
		{"a batch one of whose items has them with the common ones", oneLong, PropertiesTooLong},
		{"a batch in a transaction", prepared, MessageIllegal},
		{"a batch cut off", cut, MessageIllegal},
		{"an empty batch", func() *Message { m := msg("T", 0, ""); m.Batch = true; return m }(), MessageIllegal},
		{"a topic of 128 bytes", msg(strings.Repeat("t", 128), 0, ""), MessageIllegal},
		{"a retry topic of 256 bytes", msg("%RETRY%"+strings.Repeat("t", 249), 0, ""), MessageIllegal},
		{"a topic that is a path", msg("../../etc", 0, ""), MessageIllegal},
		{"no topic", msg("", 0, ""), MessageIllegal},
		{"a negative queue", msg("T", -1, ""), MessageIllegal},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			o := newOutcome()
			s.Append(tt.m, o)
			s.Commit()
			if a := o.wait(t); a.Status != tt.want || a.Err == nil {
				t.Errorf("got %v, %v, want %v", a.Status, a.Err, tt.want)
			}
		})
	}
	good := []*Message{long, msg("%RETRY%"+strings.Repeat("t", 248), 0, "v2"), msg("T", 0, ""), msg("T", 0, "after")}
	a := put(t, s, good...)
	if a[0].QueueOffset != 1 || a[3].QueueOffset != 3 {
		t.Errorf("refused messages took offsets: %+v", a)
	}
	if got := readAll(t, s, "%RETRY%"+strings.Repeat("t", 248), 0, 0); len(got) != 1 || got[0].Magic != message.MagicV2 {
		t.Errorf("long topic: %+v", got)
	}
}
