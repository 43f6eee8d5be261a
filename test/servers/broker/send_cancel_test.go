// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestSentMessagesThatCancelTimedOnes(t *testing.T) {
	t.Parallel()
	c := newClock()
	r := startWith(t, testConfig(t, withoutRecall), c.set)
	topic, other := r.topic(), r.topic()
	due, _ := inMs(hour)
	for _, id := range []string{"A", "B", "C", "kept"} {
		r.send(topic, id, props(due+" UNIQ_KEY="+id))
	}
	if a := r.trySend(topic, "x", props(due+" TIMER_DEL_UNIQKEY=A")); a.Code != protocol.NoPermission {
		t.Errorf("recallMessageEnable=false: %s", status(a))
	}
	r.set(func(c *broker.Config) { c.Timer.Recall = true })
	for _, tt := range []struct {
		name, topic, properties string
		want                    int32
	}{
		{"the id", topic, due + " TIMER_DEL_UNIQKEY=A", protocol.Success},
		{"the topic before the id", topic, due + " TIMER_DEL_UNIQKEY=" + topic + "+B", protocol.Success},
		{"another delivery time", topic, "TIMER_DELAY_SEC=60 TIMER_DEL_UNIQKEY=C", protocol.Success},
		{"cancelled before", topic, due + " TIMER_DEL_UNIQKEY=A", protocol.MessageIllegal},
		{"unknown id", topic, due + " TIMER_DEL_UNIQKEY=none", protocol.SystemError},
		{"another topic", other, due + " TIMER_DEL_UNIQKEY=kept", protocol.SystemError},
		{"another topic that names the first", other, due + " TIMER_DEL_UNIQKEY=" + topic + "+kept", protocol.SystemError},
		{"a time that is past", topic, "TIMER_DELIVER_MS=1000 TIMER_DEL_UNIQKEY=kept", protocol.MessageIllegal},
		{"no delivery time", topic, "TIMER_DEL_UNIQKEY=kept", protocol.MessageIllegal},
		{"a delay level", topic, due + " DELAY=1 TIMER_DEL_UNIQKEY=kept", protocol.MessageIllegal},
	} {
		a := r.trySend(tt.topic, "x", props(tt.properties))
		if a.Code != tt.want || a.Code == protocol.Success && (a.ext("msgId") == "" || a.ext("recallHandle") != "") {
			t.Errorf("%s: %s, want code %d", tt.name, status(a), tt.want)
		}
	}
	if l := r.timers(""); l.Total != 1 || len(l.Timers) != 1 || l.Timers[0].UniqueID != "kept" {
		t.Errorf("list: %+v", l)
	}
	c.pass(2 * time.Hour)
	r.until("nothing is pending", func() bool { return r.timers("").Total == 0 })
	r.readable(topic, 0, 1)
	if got := r.pull(topic, protocol.GroupTools, 0, nil).bodies(); got != "kept" {
		t.Errorf("delivered: %s", got)
	}
}

// A Java broker also stores cancellations of unknown messages. They must not hide messages from 'goddard broker drain'.
func TestCountOfTimedMessagesWithAStrayCancellation(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	due, _ := inMs(hour)
	r.send(topic, "waits", props(due))
	at := time.Now().Add(time.Hour).UnixMilli()
	stray := make(strayResult, 1)
	r.Probe().Store.Append(&store.Message{
		Topic: protocol.TopicWheelTimer, Body: []byte("0"), PreparedOffset: at,
		Properties: propertyText(fmt.Sprintf("REAL_TOPIC=%s REAL_QID=0 TIMER_OUT_MS=%d UNIQ_KEY=U TIMER_DEL_UNIQKEY=U", topic, (at-1)/1000*1000)),
	}, stray)
	r.Probe().Store.Commit()
	if err := <-stray; err != nil {
		t.Fatal(err)
	}
	if l := r.timers(""); l.Total != 1 || l.Topics[topic] != 1 {
		t.Errorf("list: %+v", l)
	}
}

// strayResult receives the error of an append (store.Waiter).
type strayResult chan error

func (s strayResult) Appended(a *store.Appended) { s <- a.Err }
func (s strayResult) Flush()                     {}
