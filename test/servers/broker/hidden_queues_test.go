// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestTopicCreatedAgainWithFewerQueues(t *testing.T) {
	t.Parallel()
	r := start(t, allowingLoss)
	topic, behind, done, later := name("T"), r.group(), r.group(), r.group()
	define := func(read, write int) []protocol.GroupFault {
		r.success(protocol.UpdateAndCreateTopic, topicExt(topic, ext{"readQueueNums": read, "writeQueueNums": write}))
		r.Probe().Checker.Check(time.Now())
		return r.faults("")
	}
	commit := func(group string, offset int64) {
		for id := range int32(4) {
			r.Probe().Offsets.Commit(topic, group, id, offset)
		}
	}
	define(4, 4)
	for id := range 4 {
		r.send(topic, "m", ext{"e": id})
		r.readable(topic, int32(id), 1)
	}
	commit(behind, 0)
	commit(done, 1)
	r.Probe().Offsets.Commit(topic, later, 0, 0)

	faults := define(2, 2)
	if len(faults) != 1 {
		t.Fatalf("faults: %+v", faults)
	}
	f := faults[0]
	if f.Kind != protocol.FaultHiddenMessages || f.Group != behind || f.Waiting != 2 ||
		!slices.Equal(f.Queues, []int32{2, 3}) || !strings.Contains(f.Text, "--read-queues 4") {
		t.Errorf("fault: %+v", f)
	}
	if log := r.log.String(); !strings.Contains(log, "topic="+topic+" queues=2 before=4 unread=2") {
		t.Errorf("no warning in the log:\n%s", log)
	}

	if faults := define(4, 2); len(faults) != 0 {
		t.Errorf("after the remedy: %+v", faults)
	}
	commit(behind, 1)
	if faults := define(2, 2); len(faults) != 0 {
		t.Errorf("after removing queues that were read to their end: %+v", faults)
	}
	if n := strings.Count(r.log.String(), "event=topic"); n != 1 {
		t.Errorf("%d events, want only that of the first removal", n)
	}
}
