// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package intake

import (
	"bytes"
	"slices"
	"strconv"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// encodedMessage returns a message as a producer sends it, after change has modified it.
func encodedMessage(t testing.TB, change func(*pb.Message)) []byte {
	t.Helper()
	m := &pb.Message{
		Topic:          &pb.Resource{Name: "Orders", ResourceNamespace: "shop"},
		UserProperties: map[string]string{"region": "北", "empty": ""},
		Body:           []byte("body\xff"),
		SystemProperties: &pb.SystemProperties{
			Tag:           new("paid"),
			Keys:          []string{"k1", "k2"},
			MessageId:     "01AB",
			BodyEncoding:  pb.Encoding_IDENTITY,
			MessageType:   pb.MessageType_NORMAL,
			BornTimestamp: &timestamppb.Timestamp{Seconds: 1700000000, Nanos: 5},
			BornHost:      "host",
			QueueId:       3,
		},
	}
	if change != nil {
		change(m)
	}
	encoded, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

// field returns an encoded field whose value is the concatenation of parts.
func field(number protowire.Number, parts ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
}

type sendCase struct {
	situation string
	encoded   []byte
	usual     bool
}

func sendCases(t testing.TB) []sendCase {
	plain := encodedMessage(t, nil)
	changed := func(change func(*pb.Message)) []byte { return field(1, encodedMessage(t, change)) }
	everyField := encodedMessage(t, func(m *pb.Message) {
		p := m.SystemProperties
		p.DeliveryTimestamp = &timestamppb.Timestamp{Seconds: -1, Nanos: -2}
		p.MessageGroup = new("group")
		p.TraceContext = new("trace")
		p.LiteTopic = new("")
		p.Priority = new(int32(-7))
	})
	return []sendCase{
		{"a plain message", field(1, plain), true},
		{"every field that a producer sets", field(1, everyField), true},
		{"fields that occur twice", field(1, everyField, plain, field(3, field(11), field(7))), true},
		{"an empty message", field(1), true},
		{"a property without name and value", field(1, field(2)), true},
		{"no message", nil, false},
		{"two messages", slices.Concat(field(1, plain), field(1, plain)), false},
		{"a truncated request", field(1, plain)[:20], false},
		{"a truncated message", field(1, plain[:len(plain)-1]), false},
		{"an unknown field of the request", field(2, plain), false},
		{"an unknown field of the message", field(1, plain, field(99)), false},
		{"a text in place of a number", field(1, field(3, field(13))), false},
		{"a number in place of a text", field(1, field(3, []byte{1 << 3, 0})), false},
		{"a tag that is not UTF-8", field(1, field(3, field(1, []byte{0xFF}))), false},
		{"a property that is not UTF-8", field(1, field(2, field(2, []byte{0xFF}))), false},
		{"a large body", changed(func(m *pb.Message) { m.Body = make([]byte, maxUsualBytes) }), false},
		{"the recovery time of a transaction", changed(func(m *pb.Message) {
			m.SystemProperties.OrphanedTransactionRecoveryDuration = &durationpb.Duration{Seconds: 1}
		}), false},
		{"many keys", changed(func(m *pb.Message) {
			m.SystemProperties.Keys = make([]string, maxUsualEntries+1)
		}), false},
		{"many properties", changed(func(m *pb.Message) {
			for i := range maxUsualEntries {
				m.UserProperties[strconv.Itoa(i)] = "v"
			}
		}), false},
	}
}

// compareDecoders checks decodeUsualSend against the generated decoder, and reports whether the request is usual.
func compareDecoders(t *testing.T, encoded []byte) bool {
	t.Helper()
	var got, want pb.SendMessageRequest
	input := bytes.Clone(encoded)
	usual := decodeUsualSend(input, &got)
	clear(input) // package grpc reuses its buffers
	if usual {
		if err := proto.Unmarshal(encoded, &want); err != nil {
			t.Fatalf("accepted a request that the generated decoder refuses: %v", err)
		}
		// Code that changes the body must not change the texts, which are in the same memory.
		body := got.Messages[0].Body
		got.Messages[0].Body = bytes.Clone(body)
		clear(body[:cap(body)])
	}
	if !proto.Equal(&got, &want) {
		t.Fatalf("decoded %v, want %v", &got, &want)
	}
	return usual
}

func TestDecodeUsualSend(t *testing.T) {
	t.Parallel()
	for _, test := range sendCases(t) {
		t.Run(test.situation, func(t *testing.T) {
			if usual := compareDecoders(t, test.encoded); usual != test.usual {
				t.Errorf("decodeUsualSend returned %t", usual)
			}
		})
	}
}

func FuzzDecodeUsualSend(f *testing.F) {
	for _, test := range sendCases(f) {
		if len(test.encoded) < maxUsualBytes { // a large seed slows the search down
			f.Add(test.encoded)
		}
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		compareDecoders(t, encoded)
		// Most mutations make the length of the outer field wrong. So also try the content with the right length.
		if _, _, n := protowire.ConsumeTag(encoded); n > 0 {
			_, size := protowire.ConsumeVarint(encoded[n:])
			compareDecoders(t, field(1, encoded[n+max(size, 0):]))
		}
		compareDecoders(t, field(1, field(3, encoded)))
	})
}
