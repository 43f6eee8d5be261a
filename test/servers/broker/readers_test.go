// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestPopGroupStartsAtTheBeginningOfANewQueue(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper()
		p.options["initMode"] = protocol.PopFromMax
		p.setQueueCount(1)
		p.gets("")
		p.setQueueCount(2)
		p.send(p.topicName, "1", ext{"e": 1})
		p.send(p.topicName, "2", ext{"e": 1})
		p.gets("1 2")
	})
}

func (p *popper) setQueueCount(n int) {
	p.success(protocol.UpdateAndCreateTopic, topicExt(p.topicName, ext{"readQueueNums": n, "writeQueueNums": n}))
}

func TestGroupCheckSeesBroadcastMembers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t, allowingLoss).popper(deliverToAll)
		hasFaults := func(want ...string) {
			t.Helper()
			var got []string
			for _, f := range p.Probe().Checker.Faults(p.groupName).Faults {
				got = append(append(got, f.Kind), f.Clients...)
			}
			if !slices.Equal(got, want) {
				t.Errorf("faults %q, want %q", got, want)
			}
		}
		p.setQueueCount(2)
		for _, id := range []string{"good@1", "stuck@1"} {
			p.join(p.dial(nil), id, p.groupName, protocol.Clustering, subscription(t, p.topicName, "*", 1))
		}
		good := p.begins("good@1")
		p.begins("stuck@1")
		p.send(p.topicName, "m", ext{"e": 1})
		good.ack(good.gets("m")...)
		time.Sleep(15 * time.Second)
		hasFaults()
		time.Sleep(30 * time.Second)
		hasFaults(protocol.FaultStuckMember, "stuck@1")
		p.setQueueCount(1)
		time.Sleep(15 * time.Second)
		hasFaults(protocol.FaultHiddenMessages)
	})
}

func TestMessageThatALaneDoesNotSubscribeToIsLag(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		f.base.gets("")
		f.define(nil)
		f.join(f.dial(nil), "lane@1", f.lane.groupName, protocol.Clustering, subscription(t, f.topic(), "*", 1))
		f.send(f.base.topicName, "m", props("env=canary"))
		time.Sleep(2 * time.Second)
		var all protocol.ConsumeStatsList
		f.success(protocol.GetBrokerConsumeStats, ext{"isOrder": false}).decode(&all)
		if all.TotalDiff != 1 {
			t.Errorf("both sides together have a lag of %d, want 1: %+v", all.TotalDiff, all.ConsumeStatsList)
		}
	})
}
