// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"bytes"
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestInvalidMessages(t *testing.T) {
	t.Parallel()
	cfg := defaultProducer()
	cfg.maxBytes = 100
	body := []byte("x")
	for _, test := range []struct {
		situation string
		m         *Message
		code      Code
		text      string
	}{
		{"no message", nil, CodeClient, "no message"},
		{"no topic", &Message{Body: body}, CodeClient, "topic is blank"},
		{"a topic with a dot", &Message{Topic: "a.b", Body: body}, CodeClient, "illegal characters"},
		{"a topic of 128 characters", &Message{Topic: strings.Repeat("t", 128), Body: body}, CodeClient, "longer than"},
		{"a topic of the system", &Message{Topic: protocol.TopicSchedule, Body: body}, CodeClient, "forbidden"},
		{"no body", &Message{Topic: "T"}, CodeMessageIllegal, "the body is empty"},
		{"a body over the limit", &Message{Topic: "T", Body: make([]byte, 101)}, CodeMessageIllegal, "101 bytes: at most 100"},
		{"a delay level below zero", &Message{Topic: "T", Body: body, Delivery: Level(-1)}, CodeClient, "below zero"},
		{"a bad property", &Message{Topic: "T", Body: body, Properties: map[string]string{"KEYS": "x"}}, CodeClient, "is reserved"},
	} {
		t.Run(test.situation, func(t *testing.T) {
			_, err := cfg.outgoing(test.m, time.Now())
			if err == nil {
				t.Fatal("no error")
			}
			err = wrapInvalid(err)
			if CodeOf(err) != test.code || !strings.Contains(err.Error(), test.text) {
				t.Errorf("error %v with code %d, want %q with %d", err, CodeOf(err), test.text, test.code)
			}
		})
	}
}

// wrapInvalid is what the methods of a Producer do with such an error.
func wrapInvalid(err error) error { return invalid("send", err) }

func TestInvalidBatches(t *testing.T) {
	t.Parallel()
	s := newScripted(t, "a")
	p := s.producer(MaxMessageBytes(100_000))
	m := func(change func(*Message)) *Message {
		m := hello()
		if change != nil {
			change(m)
		}
		return m
	}
	for _, test := range []struct {
		situation string
		batch     []*Message
		text      string
	}{
		{"empty", nil, "empty"},
		{"a delay level", []*Message{m(nil), m(func(m *Message) { m.Delivery = Level(1) })}, "message 1 of the batch: delayed"},
		{"a delivery time", []*Message{m(func(m *Message) { m.Delivery = At(time.Now()) })}, "delayed"},
		{"a retry topic", []*Message{m(func(m *Message) { m.Topic = "%RETRY%g" })}, "retry topic"},
		{"one too large among small ones", []*Message{m(nil), m(func(m *Message) { m.Body = make([]byte, 100_001) })}, "message 1 of the batch: send to topic T: MESSAGE_ILLEGAL (13): the body has 100001 bytes"},
		{"properties too long", []*Message{m(nil), m(func(m *Message) {
			m.Properties = map[string]string{"x": strings.Repeat("y", maxPropertiesBytes)}
		})}, "bytes of properties"},
		{"a hole", []*Message{m(nil), nil}, "message 1 of the batch: no message"},
	} {
		t.Run(test.situation, func(t *testing.T) {
			_, err := p.SendBatch(t.Context(), test.batch)
			if err == nil || !strings.Contains(err.Error(), test.text) {
				t.Errorf("error %v, want one with %q", err, test.text)
			}
		})
	}
	if tried := s.tried(); len(tried) > 0 {
		t.Errorf("%d requests were sent", len(tried))
	}
}

// One part of a batch is stored without a replica, two others are not stored. Callers must not take all messages for stored.
func TestErrorOfPartlyStoredBatch(t *testing.T) {
	t.Parallel()
	s := newScripted(t, "a", "b", "c")
	s.brokers["a"].on(protocol.SendMessageV2, stored(protocol.FlushSlaveTimeout))
	s.brokers["b"].on(protocol.SendMessageV2, code(protocol.SystemBusy))
	s.brokers["c"].on(protocol.SendMessageV2, hangUp)
	p := s.producer(SelectQueue(func(m *Message, _ []Queue) Queue { return Queue{Topic: "T", Broker: string(m.Body)} }))
	var batch []*Message
	for _, broker := range []string{"a", "b", "c"} {
		batch = append(batch, &Message{Topic: "T", Body: []byte(broker)})
	}
	results, err := p.SendBatch(t.Context(), batch)
	var failure *Error
	if errors.Is(err, ErrNotDurable) || !errors.Is(err, CodeSystemBusy) || !errors.As(err, &failure) || !failure.MaybeStored {
		t.Errorf("error %v", err)
	}
	if !results[0].Stored() || results[1].Stored() || results[2].Stored() {
		t.Errorf("results %+v", results)
	}
	if _, err = p.SendBatch(t.Context(), batch[:1]); !errors.Is(err, ErrNotDurable) {
		t.Errorf("error %v of a message without a replica", err)
	}
}

func TestBatchOnTheWire(t *testing.T) {
	t.Parallel()
	cfg := defaultProducer()
	batch := []*Message{
		{Topic: "T", Body: []byte("one"), Flag: 7, Tag: "A"},
		{Topic: "U", Body: []byte("of another topic")},
		{Topic: "T", Body: bytes.Repeat([]byte("2"), 5000), Properties: map[string]string{"x": "y"}},
	}
	o, n, err := cfg.outgoingBatch(batch, []int{0, 2}, time.UnixMilli(42))
	if err != nil {
		t.Fatal(err)
	}
	if n != 2 || o.code != protocol.SendBatchMessage || !o.header.Batch || o.header.SysFlag != 0 || o.header.BornTimestamp != 42 {
		t.Errorf("%d messages, code %d, header %+v", n, o.code, o.header)
	}
	ids := strings.Split(o.id, ",")
	var i int
	err = message.EachBatchItem(o.body, func(it message.BatchItem) error {
		id, _ := message.FindProperty(it.Properties, message.PropUniqueKey)
		if m := batch[2*i]; !bytes.Equal(it.Body, m.Body) || it.Flag != m.Flag || string(id) != ids[i] {
			t.Errorf("item %d: flag %d, id %s, body of %d bytes", i, it.Flag, id, len(it.Body))
		}
		i++
		return nil
	})
	if err != nil || i != 2 || len(ids) != 2 {
		t.Errorf("%d items, ids %v, error %v", i, ids, err)
	}
}

func TestCompression(t *testing.T) {
	t.Parallel()
	noise := make([]byte, 8000)
	if _, err := rand.Read(noise); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		situation string
		body      []byte
		format    Compression
		flag      int32
	}{
		{"one byte less than it begins at", bytes.Repeat([]byte("x"), 4095), Zlib, 0},
		{"as many as it begins at", bytes.Repeat([]byte("x"), 4096), Zlib, 0x301},
		{"LZ4", bytes.Repeat([]byte("x"), 4096), LZ4, 0x101},
		{"Zstandard", bytes.Repeat([]byte("x"), 4096), Zstd, 0x201},
		{"what does not get smaller stays", noise, Zstd, 0},
	} {
		t.Run(test.situation, func(t *testing.T) {
			cfg := defaultProducer()
			CompressWith(test.format).applyProducer(&cfg)
			for range 2 { // encoders are used again
				o, err := cfg.outgoing(&Message{Topic: "T", Body: test.body}, time.Now())
				if err != nil {
					t.Fatal(err)
				}
				body, err := message.Decompress(o.body, o.header.SysFlag, message.DefaultMaxDecompressed)
				if err != nil {
					t.Fatal(err)
				}
				if o.header.SysFlag != test.flag || !bytes.Equal(body, test.body) {
					t.Errorf("sysFlag %#x, want %#x, %d bytes", o.header.SysFlag, test.flag, len(body))
				}
			}
		})
	}
}
