// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// inFlight is the maximum number of messages of one queue that a member may have received or consumed before the broker
// knows its offset. Each pull reports the offset of that time. So this is what the member had cached then, plus the
// results of that pull, the one before and the one after.
const inFlight = cachedPerQueue + 3*pullBatch

// Members with four different clients share a topic. While four producers send, members are killed and others join. No
// acknowledged message may be lost, and only messages that were in flight at a change may be delivered twice.
func TestMixedGroupUnderLoad(t *testing.T) {
	t.Parallel()
	for _, restart := range []bool{false, true} {
		name := "members are killed and join"
		if restart {
			name = "the broker is killed, too"
		}
		t.Run(name, func(t *testing.T) {
			if restart {
				rig.Long(t)
			}
			t.Parallel()
			mixedGroup(t, restart)
		})
	}
}

func mixedGroup(t *testing.T, restart bool) {
	const queues = 8
	s := rig.Start(t, "flushConsumerOffsetInterval=1000")
	topic, group := goTopic(t, s, "Mixed", queues), "MixedGroup"
	l := newLedger()
	join := func(client string) *peer {
		return startPeer(t, s, l, client, "worker", topic, group, "concurrent", "none", 16)
	}
	var producers, members []*peer
	for i, client := range []string{javaV5, javaV4, goV2, goSDK} {
		members = append(members, join(client))
		producers = append(producers, startPeer(t, s, l, client, "load", topic, "p"+strconv.Itoa(i), 0, 1))
	}
	for _, p := range append(producers, members...) {
		p.awaitReady()
	}
	working := func(what string, members ...*peer) {
		t.Helper()
		for _, m := range members {
			before := l.got(m)
			eventually(t, 60*time.Second, func() string { return fmt.Sprintf("%s: %s gets messages", what, m.client) }, func() bool {
				l.check(t)
				return l.got(m) > before
			})
		}
	}
	working("at the start", members...)
	changes := len(members)
	allowed := len(members) * queues * inFlight
	// A killed member is replaced by a different client, so that clients take over queues from each other.
	for i, client := range []string{goSDK, javaV5, javaV4, goV2} {
		if restart && i == 2 {
			allowed += restartBroker(t, s, l, topic, group, len(members)) + 2*len(members)*queues*inFlight // each member leaves and joins again
			changes += 2 * len(members)
			working("after the broker's restart", members...)
		}
		members[i].kill()
		members[i] = join(client)
		changes, allowed = changes+2, allowed+2*queues*inFlight
		members[i].awaitReady()
		working("after a kill", members...)
	}
	// Send at least twice as many messages as may be repeated. Otherwise the limit would prove little.
	enough := max(2*allowed, l.ackedCount()+100)
	eventually(t, 2*time.Minute, func() string { return fmt.Sprintf("%d messages, %d so far", enough, l.ackedCount()) }, func() bool {
		l.check(t)
		return l.ackedCount() >= enough
	})
	for _, p := range producers {
		p.leave()
	}
	l.awaitAll(t, 60*time.Second)
	l.check(t)
	repeats, most := l.repeats()
	t.Logf("%d messages acknowledged, %d repeated deliveries, at most %d of one message; allowed after %d changes: %d", l.ackedCount(), repeats, most, changes, allowed)
	if repeats > allowed {
		t.Errorf("%d repeated deliveries, at most %d are allowed", repeats, allowed)
	}
	if most > 1+changes {
		t.Errorf("a message was delivered %d times in %d changes", most, changes)
	}
	for _, d := range l.all() {
		if d.reconsumed != 0 || d.topic != topic {
			t.Fatalf("message %s was delivered as a retry: topic %s, reconsume times %d", d.body, d.topic, d.reconsumed)
		}
	}
}

// restartBroker kills the broker, starts it again and waits until all members are connected. It returns how many
// messages may be delivered again because of that: those after the offsets on disk, and those consumed until all
// members were back. A member that reconnects late (the Go client sends a heartbeat every 30 s) continues at its old
// offset, although others had its queues in the meantime.
func restartBroker(t *testing.T, s rig.Server, l *ledger, topic, group string, members int) (again int) {
	t.Helper()
	eventually(t, 60*time.Second, func() string { return "the offsets of all queues on disk" }, func() bool {
		return len(offsetsOnDisk(t, s, topic, group)) == len(l.ends())
	})
	s.KillBroker()
	onDisk, before := offsetsOnDisk(t, s, topic, group), l.distinct()
	lost := 0
	for queue, end := range l.ends() {
		lost += int(max(end-onDisk[queue], 0))
	}
	if err := s.StartBroker(); err != nil {
		t.Fatal(err)
	}
	known := 0
	eventually(t, 90*time.Second, func() string { return fmt.Sprintf("%d members, the broker has %d", members, known) }, func() bool {
		l.check(t)
		known = membersOf(t, s, group)
		return known == members
	})
	meanwhile := l.distinct() - before
	t.Logf("messages after the offsets on disk: %d; consumed until all members were back: %d", lost, meanwhile)
	return lost + meanwhile
}

// membersOf returns how many members of a group the broker has.
func membersOf(t *testing.T, s rig.Server, group string) int {
	t.Helper()
	header, body, err := rig.Call(t.Context(), s.Broker(), 38, map[string]string{"consumerGroup": group}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if header.Code != 0 {
		return 0 // no members
	}
	var list struct {
		IDs []string `json:"consumerIdList"`
	}
	if err := json.Unmarshal(body, &list); err != nil {
		t.Fatalf("%v in %s", err, body)
	}
	return len(list.IDs)
}

// bareNumber matches a number without quotes in the place of a JSON key.
var bareNumber = regexp.MustCompile(`([{,]\s*)(\d+)\s*:`)

// offsetsOnDisk reads the file of the broker's committed offsets.
func offsetsOnDisk(t *testing.T, s rig.Server, topic, group string) map[int]int64 {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(s.Store(), "config", "consumerOffset.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	// The Java server writes numeric keys without quotes, which is not valid JSON.
	text = bareNumber.ReplaceAll(text, []byte(`$1"$2":`))
	var file struct {
		OffsetTable map[string]map[string]int64 `json:"offsetTable"`
	}
	if err := json.Unmarshal(text, &file); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	offsets := map[int]int64{}
	for queue, offset := range file.OffsetTable[topic+"@"+group] {
		n, err := strconv.Atoi(queue)
		if err != nil {
			t.Fatal(err)
		}
		offsets[n] = offset
	}
	return offsets
}

// Members that consume in order share a topic whose messages have sharding keys. Members are killed and others join
// while producers send. In each queue, and so for each key, messages must be consumed one at a time and none may be
// skipped.
func TestOrderedGroupUnderLoad(t *testing.T) {
	t.Parallel()
	const queues, keys = 8, 8
	// The queues of a killed member stay locked until its locks expire. Clients rely on a lock for 30 s, and the response
	// to a renewal takes at most 1 s.
	s := rig.Start(t, lockLifetime(33*time.Second)...)
	topic, group := goTopic(t, s, "Ordered", queues), "OrderedGroup"
	l := newLedger()
	join := func(client string) *peer {
		p := startPeer(t, s, l, client, "worker", topic, group, "orderly", "none", -1)
		p.awaitReady() // Many JVMs that start at once miss their own timeout of 3 s for the first route.
		return p
	}
	members := []*peer{join(javaV5), join(javaV4), join(goV2), join(goSDK)}
	var producers []*peer
	for i, client := range []string{javaV5, javaV4, goV2, goSDK} {
		producers = append(producers, startPeer(t, s, l, client, "load", topic, "p"+string(rune('a'+i)), keys, 25))
		producers[i].awaitReady()
	}
	for _, m := range members {
		eventually(t, 60*time.Second, func() string { return m.client + " gets messages" }, func() bool { l.check(t); return l.got(m) > 0 })
	}
	for _, m := range members[1:] { // one client of each kind
		m.kill()
	}
	late := join(javaV5)
	members = []*peer{members[0], late, join(goSDK)}
	changes := 4 + 3 + 2
	sent := l.ackedCount()
	// Wait until the locks of the killed members have expired and every queue makes progress.
	ends := l.ends()
	eventually(t, 90*time.Second, func() string {
		return fmt.Sprintf("progress in all queues: offsets were %v and are %v", ends, l.ends())
	}, func() bool {
		l.check(t)
		now := l.ends()
		for queue, end := range ends {
			if now[queue] <= end {
				return false
			}
		}
		return l.ackedCount() > sent+100 && l.got(late) > 0
	})
	for _, p := range producers {
		p.leave()
	}
	l.awaitAll(t, 60*time.Second)
	l.check(t)
	all := l.all()
	inOrder(t, all, func(d delivery) string { return fmt.Sprint("queue ", d.queue) }, func(d delivery) int64 { return d.offset })
	inOrder(t, all, func(d delivery) string { return "key " + d.key }, func(d delivery) int64 { return int64(d.seq) })
	repeats, most := l.repeats()
	allowed := changes * queues * inFlight
	t.Logf("%d messages acknowledged, %d repeated deliveries, at most %d of one message; allowed after %d changes: %d", l.ackedCount(), repeats, most, changes, allowed)
	if repeats > allowed {
		t.Errorf("%d repeated deliveries, at most %d messages were in flight at a change", repeats, allowed)
	}
}

// lockLifetime returns the setting for the lifetime of queue locks. For the Java server this is a system property, so
// it keeps its default of 60 s.
func lockLifetime(d time.Duration) []string {
	if os.Getenv("INTEROP_SERVER") == "oracle" {
		return nil
	}
	return []string{fmt.Sprint("rocketmq.broker.rebalance.lockMaxLiveTime=", d.Milliseconds())}
}
