// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Whatever an old client has stored, the message can be encoded. Otherwise it would fail every receive that it is part of.
func FuzzIncoming(f *testing.F) {
	f.Add([]byte("TAGS\x01\xff\x02KEYS\x01a  b\x02\xfe\x01\xfd\x02TIMER_DELIVER_MS\x01-9223372036854775808"), []byte("\x1f\x8b\x08"), int32(1))
	f.Fuzz(func(t *testing.T, properties, body []byte, sysFlag int32) {
		m := newIncoming(&pb.Resource{Name: "T"}, &message.Record{Properties: properties, Body: body, SysFlag: sysFlag})
		if _, err := proto.Marshal(&m.Message); err != nil {
			t.Error(err)
		}
	})
}

// The user properties of an accepted message are received as they were sent: no text can add or hide one.
func FuzzOutgoing(f *testing.F) {
	seed, _ := proto.Marshal(&pb.Message{Body: []byte("m"), UserProperties: map[string]string{"a": "b", "empty": ""}, SystemProperties: &pb.SystemProperties{
		MessageId: "id", Tag: new("t"), Keys: []string{"k"}, MessageGroup: new("g"), BornHost: "h", TraceContext: new("c"),
	}})
	f.Add(seed)
	f.Fuzz(func(t *testing.T, encoded []byte) {
		var m pb.Message
		var o outgoing
		if proto.Unmarshal(encoded, &m) != nil {
			return
		}
		if m.Topic = (&pb.Resource{Name: "T"}); o.read(&m, caller{}, defaultLimits, time.Now()) != nil {
			return
		}
		got := newIncoming(m.Topic, &message.Record{Properties: o.header.Properties}).UserProperties
		for name, value := range m.UserProperties {
			if name != "" && got[name] != value && name != message.PropCheckImmunity {
				t.Errorf("property %q is %q, want %q", name, got[name], value)
			}
			delete(got, name)
		}
		if delete(got, message.PropCheckImmunity); len(got) > 0 {
			t.Errorf("added properties: %q", got)
		}
	})
}

func FuzzTransactionID(f *testing.F) {
	f.Add("checked.3.4096.broker.a")
	f.Fuzz(func(t *testing.T, text string) {
		if id, err := parseTransactionID(text); err == nil {
			if again, err := parseTransactionID(id.String()); err != nil || again != id {
				t.Errorf("%+v became %+v, %v", id, again, err)
			}
		}
	})
}
