// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The first five messages of a queue are deleted and it ends at offset 10. At every offset, the response to a pull
// contains the offset to continue at.
func TestPullAtEveryKindOfOffset(t *testing.T) {
	t.Parallel()
	s := start(t, setup{set: []string{"mappedFileSizeCommitLog=8192", "fileReservedTime=0", "holdUnreadMessages=false", "cleanResourceInterval=100", "autoCreateSubscriptionGroup=false"}})
	w := dial(t, s.broker)
	w.createTopic("aged", 1)
	w.createTopic("empty", 1)
	unreadable := topicHeader("unreadable", 1)
	unreadable.Perm = protocol.PermWrite
	w.must(protocol.UpdateAndCreateTopic, unreadable, nil)
	w.createGroup(readers, true)
	w.createGroup("disabled", false)
	for i := range 10 { // five per log file
		w.send(outgoing{topic: "aged", body: make([]byte, 1300), props: properties(true, "n", fmt.Sprint(i))})
	}
	w.must(protocol.DeleteExpiredCommitLog, nil, nil)
	queue := protocol.QueueHeader{Topic: "aged"}
	testrun.Eventually(t, "a queue from 5 to 10", func() bool {
		return w.offset(protocol.GetMinOffset, queue) == 5 && w.offset(protocol.GetMaxOffset, queue) == 10
	})
	none := int64(-1)
	for _, test := range []struct {
		situation string
		pull
		code     int32
		next     int64 // none for errors, which have no offsets
		messages int
	}{
		{"a negative offset", pull{topic: "aged", offset: -1}, protocol.PullOffsetMoved, 5, 0},
		{"the first deleted message", pull{topic: "aged", offset: 0}, protocol.PullOffsetMoved, 5, 0},
		{"the last deleted message", pull{topic: "aged", offset: 4}, protocol.PullOffsetMoved, 5, 0},
		{"the first stored message", pull{topic: "aged", offset: 5}, protocol.Success, 10, 5},
		{"the last message", pull{topic: "aged", offset: 9}, protocol.Success, 10, 1},
		{"the end", pull{topic: "aged", offset: 10}, protocol.PullNotFound, 10, 0},
		{"the end, held", pull{topic: "aged", offset: 10, hold: 200 * time.Millisecond}, protocol.PullNotFound, 10, 0},
		{"after the end", pull{topic: "aged", offset: 11}, protocol.PullOffsetMoved, 10, 0},
		{"after the end, not held", pull{topic: "aged", offset: 11, hold: time.Hour}, protocol.PullOffsetMoved, 10, 0},
		{"the largest offset", pull{topic: "aged", offset: math.MaxInt64}, protocol.PullOffsetMoved, 10, 0},
		{"an empty queue", pull{topic: "empty"}, protocol.PullNotFound, 0, 0},
		{"an empty queue, offset above 0", pull{topic: "empty", offset: 7}, protocol.PullOffsetMoved, 0, 0},
		{"an unknown topic", pull{topic: "unknown"}, protocol.TopicNotExist, none, 0},
		{"a topic without read permission", pull{topic: "unreadable"}, protocol.NoPermission, none, 0},
		{"a disabled group", pull{group: "disabled", topic: "aged"}, protocol.NoPermission, none, 0},
		{"an unknown group, without automatic creation", pull{group: "unknown", topic: "aged", offset: 5}, protocol.SubscriptionGroupNotExist, none, 0},
	} {
		t.Run(test.situation, func(t *testing.T) {
			answer, err := w.tryCall(test.command())
			if err != nil {
				t.Fatal(err)
			}
			if answer.Code != test.code {
				t.Fatalf("code %d %s, want %d", answer.Code, answer.Remark, test.code)
			}
			if test.next == none {
				return
			}
			got, err := pulledOf(answer)
			if err != nil || got.NextBeginOffset != test.next || len(got.messages) != test.messages {
				t.Errorf("next offset %d and %d messages, %v; want %d and %d", got.NextBeginOffset, len(got.messages), err, test.next, test.messages)
			}
		})
	}
}

// A pull of recent messages returns 32 messages or 256 KiB at most.
func TestPullSizeLimits(t *testing.T) {
	t.Parallel()
	s := start(t, setup{set: []string{"flushDiskType=ASYNC_FLUSH"}})
	w := dial(t, s.broker)
	w.createTopic("many", 2)
	var all []outgoing
	for i := range 1100 {
		all = append(all, outgoing{topic: "many", body: fmt.Appendf(nil, "%d", i)})
	}
	for range 8 {
		all = append(all, outgoing{topic: "many", queue: 1, body: make([]byte, 60<<10)})
	}
	w.sendAll(all)
	for asked, want := range map[int32]int{-1: 1, 1: 1, 32: 32, 33: 32, 1000: 32} {
		if got := w.pull(pull{topic: "many", count: asked}); got.code != 0 || len(got.messages) != want {
			t.Errorf("pull of %d messages: code %d, %d messages, want %d", asked, got.code, len(got.messages), want)
		}
	}
	zero := pull{topic: "many", count: 1}
	req := zero.command()
	req.Header.(*protocol.PullRequest).MaxMessages = 0
	answer, err := w.tryCall(req)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := pulledOf(answer); err != nil || got.code != 0 || len(got.messages) != 1 {
		t.Errorf("pull of 0 messages: code %d, %d messages, %v", got.code, len(got.messages), err)
	}
	if got := w.pull(pull{topic: "many", queue: 1}); len(got.messages) != 4 {
		t.Errorf("%d messages of 60 KiB, want 4, the most below 256 KiB", len(got.messages))
	}
}

// Sends to and pulls from queues that a topic does not have are refused. Their offsets are 0, and no directories are
// created for them.
func TestQueueIDsOutsideTheTopic(t *testing.T) {
	t.Parallel()
	s := start(t, setup{set: []string{"refuseLossyChanges=false"}})
	w := dial(t, s.broker)
	for _, topic := range []struct {
		name        string
		read, write int32
	}{{"wide", 2, 4}, {"narrow", 4, 2}} {
		header := topicHeader(topic.name, topic.read)
		header.WriteQueueNums = topic.write
		w.must(protocol.UpdateAndCreateTopic, header, nil)
		if got := w.send(outgoing{topic: topic.name, queue: -1, body: []byte("x")}); got.queue < 0 || got.queue >= topic.write {
			t.Errorf("%s: a send to queue -1 went to queue %d", topic.name, got.queue)
		}
		for _, queue := range []int32{-1, 4, 127, 128, math.MaxInt32} {
			if _, err := w.trySend(outgoing{topic: topic.name, queue: queue, body: []byte("x")}); queue >= 0 && protocol.CodeOf(err) != protocol.InvalidParameter {
				t.Errorf("%s: send to queue %d: %v, want code %d", topic.name, queue, err, protocol.InvalidParameter)
			}
			if got := w.pull(pull{topic: topic.name, queue: queue}); got.code != protocol.InvalidParameter {
				t.Errorf("%s: pull from queue %d: code %d, want %d", topic.name, queue, got.code, protocol.InvalidParameter)
			}
			header := protocol.QueueHeader{Topic: topic.name, QueueID: queue}
			if first, end := w.offset(protocol.GetMinOffset, header), w.offset(protocol.GetMaxOffset, header); first != 0 || end != 0 {
				t.Errorf("%s: queue %d goes from %d to %d", topic.name, queue, first, end)
			}
			if at := w.offsetAt(topic.name, queue, time.Now().UnixMilli(), false); at != 0 {
				t.Errorf("%s: offset by time in queue %d: %d", topic.name, queue, at)
			}
			w.commit(readers, topic.name, queue, 7) // stored, as in RocketMQ, for a limited number of queues
		}
		// The last queue that can only be read or only be written.
		if got := w.pull(pull{topic: topic.name, queue: topic.read - 1}); got.code == protocol.InvalidParameter {
			t.Errorf("%s: pull from queue %d is refused", topic.name, topic.read-1)
		}
		if got := w.pull(pull{topic: topic.name, queue: topic.read}); got.code != protocol.InvalidParameter {
			t.Errorf("%s: pull from queue %d: code %d", topic.name, topic.read, got.code)
		}
		w.send(outgoing{topic: topic.name, queue: max(topic.read, topic.write) - 1, body: []byte("x")})
		for _, queue := range []string{"-1", "4", "127", "128", fmt.Sprint(math.MaxInt32)} {
			if _, err := os.Stat(filepath.Join(s.data, "store", "consumequeue", topic.name, queue)); !os.IsNotExist(err) {
				t.Errorf("%s: the directory of queue %s exists: %v", topic.name, queue, err)
			}
		}
	}
}

// createGroup creates a consumer group that may or may not consume.
func (w *wire) createGroup(group string, enabled bool) {
	w.t.Helper()
	c := protocol.NewSubscriptionGroupConfig(group)
	c.ConsumeEnable = enabled
	w.must(protocol.UpdateAndCreateSubscriptionGroup, nil, jsonOf(c))
}
