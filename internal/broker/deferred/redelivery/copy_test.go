// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"bytes"
	"maps"
	"net/netip"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/goddard-mq/goddard/internal/store"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun/seeded"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// stored encodes m as the store does, and decodes what it wrote.
func stored(t *rapid.T, m *store.Message, limit int) *message.Record {
	if len(m.Properties) > limit {
		t.Fatalf("%d bytes of properties for %s, %d are allowed", len(m.Properties), m.Topic, limit)
	}
	var r message.Record
	if _, err := message.DecodeRecord(recordOf(m), &r, true); err != nil {
		t.Fatal(err)
	}
	return &r
}

func recordOf(m *store.Message) []byte {
	return message.AppendRecord(nil, &message.Record{
		Topic: []byte(m.Topic), QueueID: m.QueueID, SysFlag: m.SysFlag, ReconsumeTimes: m.ReconsumeTimes,
		BornHost: m.BornHost, StoreHost: m.StoreHost, Body: m.Body, Properties: m.Properties,
	})
}

// own are the properties that the broker must not touch.
func own(properties []byte) map[string]string {
	p := message.ParseProperties(properties)
	maps.DeleteFunc(p, func(name, _ string) bool {
		return message.IsReserved(name) && name != message.PropUniqueKey && name != message.PropKeys
	})
	return p
}

// Each message that fits a record can be retried 16 times and stored as a dead letter, with its body and all properties of the
// application.
func TestEveryMessageHasRoomInItsCopies(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		limit := rapid.SampledFrom([]int{message.MaxProperties, message.MaxProperties - 20}).Draw(t, "limit")
		name := func(longest int, label string) string {
			return strings.Repeat("n", rapid.IntRange(1, longest).Draw(t, label))
		}
		group := name(protocol.MaxRetryTopicLength-len(protocol.RetryPrefix), "group")
		body := []byte(rapid.StringN(1, 20, -1).Draw(t, "body"))
		var properties []byte
		for _, p := range []string{"UNIQ_KEY", "KEYS", "CLUSTER", "MSG_REGION", "TRACE_ON", "WAIT", "DELAY", "b"} {
			if rapid.Bool().Draw(t, p) {
				properties = message.AppendProperty(properties, p, "1")
			}
		}
		free := limit - len(properties) - len("a\x01\x02")
		spare := rapid.OneOf(rapid.IntRange(0, 600), rapid.IntRange(0, free-1)).Draw(t, "spare")
		properties = message.AppendProperty(properties, "a", strings.Repeat("v", free-spare))
		want := own(properties)
		r := stored(t, &store.Message{Topic: name(protocol.MaxTopicLength, "topic"), Body: body, Properties: properties}, limit)

		check := func(r *message.Record) {
			if got := own(r.Properties); !maps.Equal(got, want) || !bytes.Equal(r.Body, body) {
				t.Fatalf("the copy in %s has the body %q and properties with the names %v", r.Topic, r.Body, maps.Keys(got))
			}
		}
		for attempt := range 16 {
			m, err := Copy(r, Target{Topic: protocol.RetryTopic(group), QueueID: 7, Level: attempt + 3, Reason: strings.Repeat("r", message.MaxFailureReason)}, limit)
			if err != nil {
				t.Fatal(err)
			}
			waiting := stored(t, m, limit)
			if string(waiting.Topic) != protocol.TopicSchedule || waiting.QueueID != int32(attempt+2) {
				t.Fatalf("it waits in %s, queue %d", waiting.Topic, waiting.QueueID)
			}
			due, err := RestoreDelayed(recordOf(m))
			if err != nil {
				t.Fatal(err)
			}
			if r = stored(t, &due, limit); string(r.Topic) != protocol.RetryTopic(group) || r.QueueID != 7 || r.ReconsumeTimes != int32(attempt+1) {
				t.Fatalf("attempt %d is in %s, queue %d", r.ReconsumeTimes, r.Topic, r.QueueID)
			}
			check(r)
		}
		dead, err := Copy(r, Target{Topic: protocol.DeadLetterTopic(group)}, limit)
		if err != nil {
			t.Fatal(err)
		}
		check(stored(t, dead, limit))
	})
}

// The original topic is the last property to be removed: a message with 32,600 bytes of properties keeps it.
func TestTheTopicIsDroppedLast(t *testing.T) {
	t.Parallel()
	const topic, group = "a-topic-with-a-long-but-usual-name", "a-consumer-group-with-a-long-but-usual-name"
	r := &message.Record{Topic: []byte(topic), StoreHost: netip.MustParseAddrPort("127.0.0.1:10911"), Body: []byte("x")}
	r.Properties = message.AppendProperties(nil, map[string]string{
		"UNIQ_KEY": strings.Repeat("u", 32), "p": strings.Repeat("v", 32_600), "CLUSTER": "DefaultCluster", "MSG_REGION": "DefaultRegion", "TRACE_ON": "true",
	})
	m, err := Copy(r, Target{Topic: protocol.RetryTopic(group), Level: 3, Reason: "no such customer"}, message.MaxProperties)
	if err != nil {
		t.Fatal(err)
	}
	due, err := RestoreDelayed(recordOf(m))
	if err != nil {
		t.Fatal(err)
	}
	p := message.ParseProperties(due.Properties)
	if p["RETRY_TOPIC"] != topic || len(p["p"]) != 32_600 || len(p["UNIQ_KEY"]) != 32 {
		t.Errorf("%d bytes of properties, RETRY_TOPIC=%q", len(due.Properties), p["RETRY_TOPIC"])
	}
}

// A message keeps its body and its properties, whatever a client calls them.
func TestClientsCannotAttachProperties(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"__ATTACHED_PROPERTIES", "ATTACHED=3", "ATTACHED", "ATTACHED="} {
		properties := message.AppendProperties(nil, map[string]string{"REAL_TOPIC": "T", "REAL_QID": "0", "DELAY": "1", name: "3"})
		for _, end := range []string{"", "ATTACHED=-1\x02", "ATTACHED=5\x02", "ATTACHED=x"} {
			m, err := RestoreDelayed(recordOf(&store.Message{
				Topic: protocol.TopicSchedule, Body: []byte("body"), Properties: append(properties[:len(properties):len(properties)], end...),
			}))
			if err != nil || string(m.Body) != "body" || message.ParseProperties(m.Properties)[name] != "3" {
				t.Errorf("%s, %q: restored with the body %q and %q, %v", name, end, m.Body, m.Properties, err)
			}
		}
	}
}

func FuzzRestoreDelayed(f *testing.F) {
	m := &store.Message{Topic: protocol.TopicSchedule, Body: []byte("body"), Properties: message.AppendProperties(nil, map[string]string{
		"REAL_TOPIC": "T", "REAL_QID": "0", "DELAY": "1",
	})}
	m.Properties = append(m.Properties, "ATTACHED=2\x02"...)
	f.Add(recordOf(m))
	m.Properties = bytes.ReplaceAll(m.Properties, []byte("=2\x02"), []byte("=-9\x02"))
	f.Add(recordOf(m))
	f.Fuzz(func(t *testing.T, record []byte) {
		m, err := RestoreDelayed(record)
		if err == nil && (m.Topic == "" || m.QueueID < 0 || len(m.Properties) > message.MaxProperties+1) {
			t.Errorf("restored %+v", m)
		}
	})
}
