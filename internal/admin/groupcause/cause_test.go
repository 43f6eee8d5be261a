// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcause

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func fault(kind, broker, topic, client string) Fault {
	return Fault{Broker: broker, GroupFault: protocol.GroupFault{
		Kind: kind, Group: "G", Topic: topic, Clients: []string{client}, Queues: []int32{0}, Waiting: 10,
		Blocking: []protocol.BlockingMessage{{Offset: 5, Waiting: 9}},
	}}
}

func TestEachCauseIsNamedOnce(t *testing.T) {
	t.Parallel()
	causes := merge([]Fault{
		fault(protocol.FaultStuckMember, "a", "T", "m1"),
		fault(protocol.FaultStuckMember, "b", "U", "m1"),
		fault(protocol.FaultStuckMember, "b", "T", "m2"),
		fault(protocol.FaultBlockingMessage, "a", "V", "m1"),
		fault(protocol.FaultBlockingMessage, "b", "V", "m2"),
		fault(protocol.FaultFallingBehind, "c", "U", ""),
		fault(protocol.FaultFallingBehind, "c", "other", ""),
	})
	var got []string
	for i := range causes {
		if causes[i].stalls() {
			causes[i].setBlockers(groupState{})
		}
	}
	for _, c := range withoutSymptoms(causes) {
		got = append(got, fmt.Sprint(c.Kind, " ", c.Topic, " ", c.Brokers(), " ", c.Waiting, len(c.Blockers)))
	}
	want := []string{"stuck_member T [a b] 20 2", "stuck_member T [b] 10 1", "blocking_message V [a b] 20 2", "falling_behind other [c] 10 0"}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestGrowingLagHasOneCause(t *testing.T) {
	t.Parallel()
	var faults []Fault
	for _, broker := range []string{"a", "b"} {
		f := fault(protocol.FaultFallingBehind, broker, "T", "")
		f.Rates = &protocol.LagRates{In: 3, Out: 1}
		faults = append(faults, f)
	}
	causes := merge(faults)
	causes[0].describeWhole()
	const want = "where 20 messages are unread; at a, b, 6.0 per second arrive, and 2.0 are consumed"
	if len(causes) != 1 || !strings.Contains(causes[0].Text, want) || faults[0].Rates.In != 3 {
		t.Errorf("the causes are %+v", causes)
	}
}

func TestStacksOfOtherGroupsAreLeftOut(t *testing.T) {
	t.Parallel()
	var stacks []string
	for _, thread := range []string{"ConsumeMessageThread_G_1", "ConsumeMessageThread_G_2_1", "ConsumeMessageThread_3"} {
		stacks = append(stacks, thread+" TID: 7 STATE: WAITING\nConsumeRequest.run(")
	}
	m := groupadmin.Consumer{Group: "G", Info: &protocol.ConsumerRunningInfo{Jstack: strings.Join(stacks, "\n\n")}}
	if got := m.HandlerStacks(); !slices.Equal(got, []string{stacks[0], stacks[2]}) {
		t.Errorf("the stacks are %q", got)
	}
}

func TestRemedyOfAPoppedMessage(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		holder string
		toAll  bool
		want   Remedy
	}{{"", false, RemedySkip}, {"pusher", false, RemedyRestart}, {"pusher", true, RemedyNoSkip}} {
		f := fault(protocol.FaultBlockingMessage, "a", "T", "")
		f.Blocking[0].Client = tc.holder
		c := merge([]Fault{f})[0]
		c.setBlockers(groupState{toAll: tc.toAll})
		if got := c.Blockers[0].Remedy; got != tc.want {
			t.Errorf("%+v: %s", tc, got)
		}
	}
}

// The broker has found that member m does not get past offset 5.
func TestBlockerOfAPullConsumer(t *testing.T) {
	t.Parallel()
	type queue = protocol.ProcessQueueInfo
	at5 := queue{CommitOffset: 5, CachedMsgMinOffset: 5, CachedMsgCount: 10}
	for _, tc := range []struct {
		situation       string
		queue           queue
		traits, stacks  string
		unnamed, silent bool
		want            string
	}{
		{situation: "one of two handlers hangs", queue: at5, stacks: "ConsumeRequest.run(", want: "5 9 skip-repeats"},
		{situation: "both handlers hang", queue: at5, stacks: "ConsumeRequest.run(\n\nConsumeRequest.run(", want: "5 9 skip-and-restart"},
		{situation: "an ordered handler hangs", queue: at5, traits: "ordered", want: "5 9 skip-and-restart"},
		{situation: "an ordered handler fails", queue: at5, traits: "ordered fails", want: "5 9 skip"},
		{situation: "a filter rejects two", queue: queue{CommitOffset: 5, CachedMsgMinOffset: 7, CachedMsgCount: 1}, want: "7 7 skip-repeats"},
		{situation: "two slow handlers serve other queues", queue: at5, traits: "finishes", stacks: "ConsumeRequest.run(\n\nConsumeRequest.run("},
		{situation: "one handler hangs, one serves other queues", queue: at5, traits: "finishes", want: "5 9 skip-repeats"},
		{situation: "the member has moved on since the check", queue: queue{CommitOffset: 6, CachedMsgMinOffset: 6, CachedMsgCount: 1}},
		{situation: "the member has no message", queue: queue{CommitOffset: 5}},
		{situation: "the member refuses to report", silent: true, want: "5 9 unknown"},
		{situation: "the member does not respond", silent: true, traits: "frozen", want: "silent"},
		{situation: "nobody polls a pull consumer", queue: at5, traits: "polls", want: "unpolled"},
		{situation: "the application polls", queue: queue{CachedMsgMinOffset: 8, CachedMsgCount: 1}, traits: "polls", want: "5 9 unknown"},
		{situation: "the broker names no message", queue: at5, unnamed: true, want: "5 9 skip-repeats"},
		{situation: "nobody names a message", unnamed: true, silent: true},
		{situation: "the hung message was skipped", queue: queue{Droped: true}, traits: "ordered", want: "hangs"},
		{situation: "the hung message was skipped, with Java", queue: at5, traits: "ordered java", want: "hangs"},
		{
			situation: "Java's ordered listener hangs", traits: "ordered java", want: "5 9 skip-and-restart",
			queue: queue{CommitOffset: 5, CachedMsgMinOffset: 6, CachedMsgCount: 9, TransactionMsgMinOffset: 5, TransactionMsgCount: 1},
		},
	} {
		info := &protocol.ConsumerRunningInfo{
			Jstack:     tc.stacks,
			MQTable:    map[protocol.MessageQueue]queue{{Topic: "T", BrokerName: "a"}: tc.queue},
			Properties: map[string]string{protocol.PropConsumerThreads: "2"},
		}
		m := &groupadmin.Consumer{Info: info}
		for trait := range strings.FieldsSeq(tc.traits) {
			switch trait {
			case "ordered":
				info.Properties[protocol.PropConsumeOrderly] = "true"
			case "polls":
				info.Properties[protocol.PropConsumeType] = string(protocol.ConsumeActively)
			case "fails":
				info.StatusTable = map[string]protocol.ConsumeStatus{"T": {ConsumeFailedTPS: 1}}
			case "finishes":
				info.MQTable[protocol.MessageQueue{QueueID: 1}] = queue{LastConsumeTimestamp: time.Now().Add(time.Hour).UnixMilli()}
			case "java":
				m.Language = "JAVA"
			}
		}
		if tc.silent {
			m.Info = nil
		}
		f := fault(protocol.FaultStuckMember, "a", "T", "m")
		if tc.unnamed {
			f.Blocking = nil
		}
		c := merge([]Fault{f})[0]
		c.setBlockers(groupState{members: Reports{"m": m}, silent: map[string]bool{"m": tc.traits == "frozen"}})
		got := ""
		switch {
		case c.Hangs:
			got = "hangs"
		case c.Silent == "m":
			got = "silent"
		case c.Unpolled:
			got = "unpolled"
		}
		for _, b := range c.Blockers {
			got += fmt.Sprintf("%d %d %s", b.Offset, b.Waiting, b.Remedy)
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.situation, got, tc.want)
		}
	}
}
