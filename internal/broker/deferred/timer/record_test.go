// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Java brokers write the UNIQ_KEY of the cancelled message, or with appendTopicForTimerDeleteKey=true its topic, too. They do not
// recognize a cancellation that has the topic if they do not write it themselves, so Cancel writes the UNIQ_KEY alone.
func TestCancellationsOfJavaBrokers(t *testing.T) {
	t.Parallel()
	decode := func(properties map[string]string) id {
		t.Helper()
		properties["TIMER_OUT_MS"] = "1797511292000"
		timed, err := decodeTimed(&message.Record{Topic: []byte(protocol.TopicWheelTimer), Properties: message.AppendProperties(nil, properties)}, 1000)
		if err != nil {
			t.Fatal(err)
		}
		return timed.id()
	}
	cancelled := decode(map[string]string{"REAL_TOPIC": "T", "UNIQ_KEY": "U"})
	for _, row := range []struct {
		topic, key string
		same       bool
	}{
		{"T", "U", true}, {"T", "T+U", true}, {"T", "V", false}, {"T", "T+V", false}, {"S", "U", false},
	} {
		got := decode(map[string]string{"REAL_TOPIC": row.topic, "UNIQ_KEY": "U", "TIMER_DEL_UNIQKEY": row.key})
		if (got == cancelled) != row.same {
			t.Errorf("TIMER_DEL_UNIQKEY=%s of topic %s cancels %v, the message is %v", row.key, row.topic, got, cancelled)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(*bench) {})
		defer b.stop()
		if err := b.cancelMessage(b.send("U", b.now().Add(time.Minute))); err != nil {
			t.Fatal(err)
		}
		r, err := redelivery.Read(b.store, b.store.Entries(protocol.TopicWheelTimer, 0, 1, 1)[0].PhysicalOffset)
		if err != nil {
			t.Fatal(err)
		}
		if key, _ := message.FindProperty(r.Properties, message.PropTimerDelUniqueKey); string(key) != "U" {
			t.Errorf("Cancel writes TIMER_DEL_UNIQKEY=%s, want U", key)
		}
	})
}
