// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The broker is killed while it gets and delivers timed messages. Each acknowledged message must be delivered, and none
// early. Only messages that were being delivered at a kill may be delivered twice.
func TestKillWithTimedMessages(t *testing.T) {
	t.Parallel()
	const queues = 4
	for _, row := range withCompressed([]killRow{
		{"SYNC_FLUSH", nil},
		{"ASYNC_FLUSH, small files", []string{"flushDiskType=ASYNC_FLUSH", "mappedFileSizeCommitLog=131072", "mappedFileSizeConsumeQueue=400",
			"mappedFileSizeTimerLog=5200", "maxIndexNum=3000", "maxHashSlotNum=500", "checkpointBytes=65536"}},
	}) {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			s := start(t, setup{set: row.set})
			dial(t, s.broker).createTopic("timed", queues)
			l := &timedLedger{sent: map[string]*timedMessage{}}
			var kills []int64
			for round := range killCount(t, 10) {
				var senders sync.WaitGroup
				enough := l.count() + 100
				for i := range 3 {
					w := dial(t, s.broker)
					senders.Go(func() { l.send(w, fmt.Sprintf("%d-%d", round, i), queues) })
				}
				testrun.Eventually(t, "messages acknowledged", func() bool { return l.count() >= enough })
				<-time.After(time.Duration(rand.IntN(300)) * time.Millisecond) // at any moment
				s.kill()
				kills = append(kills, time.Now().UnixMilli())
				senders.Wait()
				s.startReady()
			}
			w := dial(t, s.broker)
			testrun.Eventually(t, "delivery of all messages", func() bool {
				var list protocol.TimerList
				w.decode(w.must(protocol.ListTimers, protocol.ListTimersHeader{Max: 1}, nil), &list)
				return list.Total == 0
			})
			s.checkCompressed(row)
			if repeats := l.check(t, w, queues, kills); repeats > l.acked/4 { // usually 10 per kill; without saved progress, most of them
				t.Errorf("%d messages were delivered twice", repeats)
			}
		})
	}
}

// timedLedger records timed messages.
type timedLedger struct {
	mu    sync.Mutex
	acked int
	sent  map[string]*timedMessage // by body
}

// timedMessage is a timed message.
type timedMessage struct {
	due   int64 // ms; the broker may compute a later time from a delay
	acked bool
}

func (l *timedLedger) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.acked
}

// send sends timed messages until the connection breaks.
func (l *timedLedger) send(w *wire, name string, queues int32) {
	for n := 0; !w.c.Closed(); n++ {
		body := fmt.Sprintf("%s-%d", name, n)
		now, delay := time.Now().UnixMilli(), rand.Int64N(1500)
		due, property, value := now+delay, message.PropTimerDelayMs, delay
		switch rand.IntN(4) {
		case 0:
			property, value = message.PropTimerDeliverMs, due
		case 1:
			due, property, value = now+1000, message.PropTimerDelaySec, 1
		}
		l.mu.Lock()
		x := &timedMessage{due: due}
		l.sent[body] = x
		l.mu.Unlock()
		m := outgoing{topic: "timed", queue: rand.Int32N(queues), body: []byte(body), props: properties(true, "UNIQ_KEY", body, property, strconv.FormatInt(value, 10))}
		if _, err := w.trySend(m); err == nil {
			l.mu.Lock()
			x.acked = true
			l.acked++
			l.mu.Unlock()
		}
	}
}

// check compares the queues with the record. kills are the times in ms at which the broker was killed. It returns the number of repeated
// deliveries.
func (l *timedLedger) check(t *testing.T, w *wire, queues int32, kills []int64) (repeats int) {
	t.Helper()
	copies := map[string][]int64{} // times of storage, ms
	for queue := range queues {
		for _, m := range w.read("timed", queue) {
			copies[string(m.Body)] = append(copies[string(m.Body)], m.StoreTimestamp)
		}
	}
	var wrong []string
	most := int64(0)
	for body, x := range l.sent {
		stored := copies[body]
		delete(copies, body)
		if len(stored) == 0 {
			if x.acked {
				wrong = append(wrong, body+" is lost")
			}
			continue
		}
		if stored[0] < x.due {
			wrong = append(wrong, fmt.Sprintf("%s was delivered %d ms early", body, x.due-stored[0]))
		}
		for i, again := range stored[1:] {
			repeats++
			between := int64(-1) // time between the delivery and the next kill
			for _, kill := range kills {
				if stored[i] <= kill && kill <= again {
					between = kill - stored[i]
					break
				}
			}
			most = max(most, between)
			if between < 0 {
				wrong = append(wrong, fmt.Sprintf("%s was delivered at %d and %d, without a kill between", body, stored[i], again))
			}
		}
	}
	if len(wrong) > 0 {
		t.Errorf("%d of %d messages are wrong:\n%s", len(wrong), len(l.sent), strings.Join(wrong[:min(len(wrong), 20)], "\n"))
	}
	if len(copies) > 0 {
		t.Errorf("messages that were never sent: %v", copies)
	}
	t.Logf("%d messages acknowledged, %d delivered twice, at most %d ms before a kill", l.acked, repeats, most)
	return repeats
}
