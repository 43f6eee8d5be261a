// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// killCount returns how often a test kills its server: the number in E2E_KILLS if it is set, for long runs, or the
// default.
func killCount(t *testing.T, byDefault int) int {
	t.Helper()
	text := os.Getenv("E2E_KILLS")
	if text == "" {
		return byDefault
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("E2E_KILLS: %v", err)
	}
	return n
}

// The broker is killed while it gets single messages, batches, delayed messages and messages that consumers send back,
// with few queues and with a thousand, and also while it starts and recovers. Every acknowledged message must be
// stored, at its offset if the response has one. After a normal stop, goddard verify must find no errors.
func TestKillUnderMixedLoad(t *testing.T) {
	t.Parallel()
	small := []string{
		"mappedFileSizeCommitLog=131072", "mappedFileSizeConsumeQueue=400", "maxIndexNum=3000", "maxHashSlotNum=500", "checkpointBytes=65536",
	}
	for _, row := range []struct {
		killRow
		queues int32
	}{
		{killRow{"SYNC_FLUSH", nil}, 4},
		{killRow{"ASYNC_FLUSH, small files", append([]string{"flushDiskType=ASYNC_FLUSH"}, small...)}, 4},
		{killRow{"SYNC_FLUSH, small files", small}.compressed(), 4},
		{killRow{"ASYNC_FLUSH, 1000 queues", append([]string{"flushDiskType=ASYNC_FLUSH", "checkpointBytes=1048576"}, small[1:4]...)}, 1000},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			set := append([]string{"messageDelayLevel=1s 2s"}, row.set...)
			s := start(t, setup{set: set})
			m := &mixedLoad{loadLedger: newLoadLedger(int(row.queues)), queues: row.queues, later: map[string]bool{}, back: map[int64]bool{}}
			w := dial(t, s.broker)
			w.createTopic("load", row.queues)
			w.createTopic("later", 1)
			m.prepareGroup(w)
			rounds := killCount(t, 4)
			for round := range rounds {
				m.round(t, s, round)
				if round%5 == 4 || round == rounds-1 {
					s.stop()
					s.verify(set)
					s.startReady()
				}
				m.check(t, dial(t, s.broker))
				if t.Failed() {
					return
				}
			}
			s.checkCompressed(row.killRow)
			m.checkAll(t, dial(t, s.broker))
			m.checkLate(t, dial(t, s.broker))
			t.Logf("%d acknowledged, %d attempted, %d delayed, %d sent back", m.total(), len(m.attempted), len(m.later), len(m.back))
		})
	}
}

// verify runs goddard verify on the store of a stopped server. It must find no errors.
func (s *server) verify(set []string) {
	s.t.Helper()
	args := []string{"verify", filepath.Join(s.data, "store")}
	for _, kv := range set {
		args = append(args, "--set", kv)
	}
	if r := run(s.t, "", args...); r.code != 0 {
		s.t.Errorf("goddard verify: exit code %d\n%s", r.code, tail(r.out+r.err, 4000))
	}
}

// mixedLoad is a loadLedger that also records acknowledged messages without a known offset: delayed messages and
// messages that were sent back.
type mixedLoad struct {
	*loadLedger
	queues int32
	later  map[string]bool // bodies of acknowledged delayed messages
	back   map[int64]bool  // physical offsets of messages whose send-back was acknowledged
}

const mixedGroup = "e2e_mixed"

// prepareGroup creates the consumer group that sends messages back.
func (m *mixedLoad) prepareGroup(w *wire) {
	w.t.Helper()
	w.must(protocol.UpdateAndCreateSubscriptionGroup, nil, jsonOf(protocol.NewSubscriptionGroupConfig(mixedGroup)))
}

// round sends messages, kills the broker and starts it again. It may kill the starting process several times.
func (m *mixedLoad) round(t *testing.T, s *server, round int) {
	t.Helper()
	var wait sync.WaitGroup
	enough := m.total() + 150
	for i := range 2 {
		w := dial(t, s.broker)
		wait.Go(func() { m.send(w, fmt.Sprintf("%d-%d", round, i), m.queues) })
	}
	for _, send := range []func(*wire, string){m.sendBatches, m.sendLate, m.sendBack} {
		w := dial(t, s.broker)
		wait.Go(func() { send(w, fmt.Sprint(round)) })
	}
	testrun.Eventually(t, "messages acknowledged", func() bool { return m.total() >= enough })
	<-time.After(time.Duration(rand.IntN(200)) * time.Millisecond) // at any moment
	s.kill()
	wait.Wait()
	for range rand.IntN(4) {
		if err := s.start(); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Duration(rand.IntN(40)) * time.Millisecond) // before, during or after recovery
		s.kill()
	}
	s.startReady()
}

// sendBatches sends batches of one to eight messages until the connection breaks.
func (m *mixedLoad) sendBatches(w *wire, name string) {
	for n := 0; !w.c.Closed(); n++ {
		var body []byte
		var bodies []string
		for i := range 1 + rand.IntN(8) {
			one := fmt.Sprintf("batch-%s-%d-%d-%0*d", name, n, i, rand.IntN(300), 0)
			m.attempt(one)
			bodies = append(bodies, one)
			body = message.AppendBatchItem(body, message.BatchItem{Body: []byte(one), Properties: []byte(properties(true, "KEYS", "kb"+name))})
		}
		place, err := w.trySend(outgoing{topic: "load", queue: rand.Int32N(m.queues), body: body, batch: true})
		if err != nil {
			continue // the batch may or may not be stored, but never in part
		}
		for i, one := range bodies {
			m.acknowledge(stored{queue: place.queue, offset: place.offset + int64(i)}, one)
		}
	}
}

// sendLate sends delayed messages until the connection breaks.
func (m *mixedLoad) sendLate(w *wire, name string) {
	for n := 0; !w.c.Closed(); n++ {
		body := fmt.Sprintf("late-%s-%d", name, n)
		if _, err := w.trySend(outgoing{topic: "later", body: []byte(body), props: properties(true, "DELAY", fmt.Sprint(1+n%2))}); err == nil {
			m.mu.Lock()
			m.later[body] = true
			m.mu.Unlock()
		}
	}
}

// sendBack pulls messages and sends each back as failed, until the connection breaks.
func (m *mixedLoad) sendBack(w *wire, _ string) {
	queue := rand.Int32N(m.queues)
	offset := int64(0)
	for !w.c.Closed() {
		answer, err := w.tryCall(pull{topic: "load", queue: queue, offset: offset, count: 4}.command())
		if err != nil {
			return
		}
		got, err := pulledOf(answer)
		if err != nil {
			w.t.Errorf("pull: %v", err)
			return
		}
		for i := range got.messages {
			r := &got.messages[i]
			back := protocol.SendBackRequest{Offset: r.PhysicalOffset, Group: mixedGroup, DelayLevel: 1}
			answer, err := w.tryCall(request(protocol.ConsumerSendMsgBack, back, nil))
			if err != nil || answer.Code != 0 {
				continue
			}
			m.mu.Lock()
			m.back[r.PhysicalOffset] = true
			m.mu.Unlock()
		}
		offset = got.NextBeginOffset
		if len(got.messages) == 0 {
			queue, offset = rand.Int32N(m.queues), 0
		}
	}
}

// checkLate waits for all delayed messages and all messages that were sent back. They may be delivered twice but must
// not be lost.
func (m *mixedLoad) checkLate(t *testing.T, w *wire) {
	t.Helper()
	var read int64
	testrun.Eventually(t, "all delayed messages", func() bool {
		for _, r := range w.readFrom("later", 0, read) {
			read++
			delete(m.later, string(r.Body))
		}
		return len(m.later) == 0
	})
	retry := protocol.RetryTopic(mixedGroup)
	origin := map[string]int64{} // bodies of messages that were sent back
	for queue := range m.queues {
		for _, r := range w.read("load", queue) {
			if m.back[r.PhysicalOffset] {
				origin[string(r.Body)] = r.PhysicalOffset
			}
		}
	}
	if len(origin) != len(m.back) {
		t.Errorf("%d messages were sent back, but the queues have only %d of them", len(m.back), len(origin))
	}
	read = 0
	testrun.Eventually(t, "all messages that were sent back", func() bool {
		for _, r := range w.readFrom(retry, 0, read) {
			read++
			delete(origin, string(r.Body))
		}
		return len(origin) == 0
	})
}
