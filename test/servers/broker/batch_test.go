// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func batchOf(items ...message.BatchItem) string {
	var b []byte
	for _, it := range items {
		b = message.AppendBatchItem(b, it)
	}
	return string(b)
}

func item(body, pairs string) message.BatchItem {
	return message.BatchItem{Body: []byte(body), Properties: propertyText(pairs)}
}

func TestBatch(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	three := []message.BatchItem{item("a", "UNIQ_KEY=U1 TAGS=x"), item("b", "UNIQ_KEY=U2"), item("c", "UNIQ_KEY=U3 KEYS=k")}
	three[1].Flag = 5
	more := props("outer=1")
	more["m"] = true
	a := r.success(protocol.SendBatchMessage, sendExt(topic, more), []byte(batchOf(three...))...)
	if a.ext("queueOffset") != "0" || a.ext("transactionId") != "" {
		t.Errorf("queue offset %q, transaction id %q", a.ext("queueOffset"), a.ext("transactionId"))
	}
	ids := strings.Split(a.ext("msgId"), ",")
	r.readable(topic, 0, 3)
	rs := r.pull(topic, protocol.GroupTools, 0, nil).records()
	if len(rs) != 3 || len(ids) != 3 {
		t.Fatalf("%d messages, ids %v", len(rs), ids)
	}
	for i, m := range rs {
		if m.QueueOffset != int64(i) || string(m.Body) != string(three[i].Body) || m.Flag != three[i].Flag ||
			string(m.Properties) != string(three[i].Properties) {
			t.Errorf("message %d: offset %d body %q flag %d properties %q", i, m.QueueOffset, m.Body, m.Flag, m.Properties)
		}
		if id := message.OffsetID(m.StoreHost, m.PhysicalOffset); id != ids[i] {
			t.Errorf("message %d has id %s, the answer said %s", i, id, ids[i])
		}
	}
}

func TestBatchIsDecidedByItsField(t *testing.T) {
	t.Parallel()
	r := start(t)
	as310, as320 := r.topic(), r.topic()
	body := []byte(batchOf(item("a", ""), item("b", "")))
	r.success(protocol.SendMessageV2, sendExt(as310, ext{"m": true}), body...)
	r.success(protocol.SendBatchMessage, sendExt(as320, ext{"m": nil}), body...)
	r.readable(as310, 0, 2)
	r.readable(as320, 0, 1)
	if _, end := r.Probe().Store.QueueRange(as320, 0); end != 1 {
		t.Errorf("code 320 without m stored %d messages", end)
	}
}

func TestBatchRefusals(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, group := r.topic(), r.group()
	illegal := r.illegalRemark()
	two := batchOf(item("a", "DELAY=0 TIMER_DELIVER_MS=1"), item("b", ""))
	const waits = "a batch cannot have delayed or timed messages: send each of them on its own"
	wide := message.AppendBatchItem(nil, item("a", ""))
	wide = append(wide[:len(wide)-2], 0x80, 0x00) // properties of 32768 bytes, a negative number in 16 bits
	wide = append(wide, make([]byte, 32768)...)
	tests := []struct {
		situation, topic, body string
		more                   ext
		code                   int32
		remark                 string // "*": any
	}{
		{"delays that are over", topic, two, nil, protocol.Success, ""},
		{"a delay level inside", topic, batchOf(item("a", ""), item("b", "DELAY=3")), nil, protocol.MessageIllegal, waits},
		{"a delay inside", topic, batchOf(item("a", "TIMER_DELAY_SEC=60")), nil, protocol.MessageIllegal, waits},
		{"with a delay", topic, two, props("TIMER_DELAY_SEC=60"), protocol.MessageIllegal, waits},
		{"to a retry topic", protocol.RetryTopic(group), two, nil, protocol.MessageIllegal, "batch request does not support retry group %RETRY%" + group},
		{"with a delay level", topic, two, props("DELAY=3"), protocol.MessageIllegal, illegal},
		{"with transaction bits", topic, two, ext{"f": message.TransactionPrepared}, protocol.MessageIllegal, illegal},
		{"without items", topic, "", nil, protocol.SystemError, "the message has no body"},
		{"too large", topic, batchOf(item(strings.Repeat("x", 2<<20), ""), item(strings.Repeat("x", 2<<20), "")), nil, protocol.SystemError, "*"},
		{"small items whose records are too large together", topic, strings.Repeat(batchOf(item("x", "")), 100_000), nil, protocol.SystemError, "*"},
		{"rubbish", topic, "\x00\x00\x00\x01rubbish", nil, protocol.MessageIllegal, "*"},
		{"an item with too large properties", topic, string(wide), nil, protocol.MessageIllegal, "*"},
	}
	for _, tt := range tests {
		t.Run(tt.situation, func(t *testing.T) {
			_, before := r.Probe().Store.QueueRange(tt.topic, 0)
			more := ext{"m": true}
			maps.Copy(more, tt.more)
			a := r.call(protocol.SendBatchMessage, sendExt(tt.topic, more), []byte(tt.body)...)
			if a.Code != tt.code || tt.remark != "*" && a.Remark != tt.remark {
				t.Errorf("answer %d %q, want %d %q", a.Code, a.Remark, tt.code, tt.remark)
			}
			if _, end := r.Probe().Store.QueueRange(tt.topic, 0); a.Code != protocol.Success && end != before {
				t.Errorf("refused, but the queue grew from %d to %d", before, end)
			}
		})
	}
}

// illegalRemark returns the remark for a message that exceeds a limit.
func (r *running) illegalRemark() string {
	return fmt.Sprintf("the message is illegal, maybe msg body or properties length not matched. msg body length limit %dB, msg properties length limit 32KB.",
		r.Config().Store.MaxMessageBytes)
}
