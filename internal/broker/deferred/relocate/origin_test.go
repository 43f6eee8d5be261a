// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package relocate

import (
	"bytes"
	"math"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A copy names its origin, whatever properties the message has, and no property of a client passes for an origin.
func FuzzOrigin(f *testing.F) {
	for _, seed := range []string{"", "A\x01b\x02", "MOVED=1,2,3,4,0,\x02A\x01b", "MOVED=1,2,3,4,0,\x01b\x02", "MOVED=1,2"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		r := message.Record{Topic: []byte(protocol.TopicWheelTimer), PhysicalOffset: 100, QueueOffset: 7, StoreTimestamp: 9, Properties: text}
		FirstRecord(&r) // must not panic
		sent := message.NormalizeProperties(nil, text, message.PropCRC32)
		r.Properties = sent
		if _, moved := OriginOf(&r); moved {
			t.Fatalf("%q passes for a copy", sent)
		}
		for range 2 {
			m, err := (&Job{PropertyLimit: math.MaxInt}).Copy(&r)
			if err != nil {
				t.Fatal(err)
			}
			want := Origin{Previous: r.PhysicalOffset, PhysicalOffset: 100, QueueOffset: 7, StoreTimestamp: 9}
			r = message.Record{Topic: r.Topic, PhysicalOffset: r.PhysicalOffset + 100, Properties: m.Properties}
			if got, _ := OriginOf(&r); got != want || !bytes.Equal(FirstRecord(&r).Properties, sent) {
				t.Fatalf("the copy has the origin %+v, want %+v, and the properties %q", got, want, r.Properties)
			}
		}
	})
}
