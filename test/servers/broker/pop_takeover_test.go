// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestBlockingMessageKeepsItsAgeAtANewMaster(t *testing.T) {
	t.Parallel()
	for name, failures := range map[string]int{"held": 0, "delivered again": 1} {
		virtual.Run(t, name, func(t *testing.T) {
			p := start(t).byKey("a1 a2")
			began, a := time.Now(), p.gets("a1")[0]
			for range failures {
				time.Sleep(5 * time.Second)
				p.hide(a, 0)
				a = p.gets("a1")[0]
			}
			p.hide(a, longInvisible, ext{"holder": "pusher"})
			time.Sleep(30 * time.Second)
			p = p.at(p.afterCrash())
			time.Sleep(11 * time.Second) // one check
			if all := p.faults(p.groupName); len(all) != failures {
				t.Fatalf("while its holder is away, only a message that has failed is to blame: %+v", all)
			}
			p.heartbeat(p.dial(nil), protocol.HeartbeatData{ClientID: "pusher", ConsumerDataSet: []protocol.ConsumerData{{
				GroupName: p.groupName, ConsumeType: protocol.ConsumePop, MessageModel: protocol.Clustering,
			}}})
			time.Sleep(10 * time.Second)
			if all := p.faults(p.groupName); len(all) != 1 || time.UnixMilli(all[0].Since).Sub(began).Abs() > time.Second {
				t.Fatalf("faults %+v, want one since %d", all, began.UnixMilli())
			}
			p.skip(protocol.SkipMessages, 0, 1, nil)
			if all := p.faults(p.groupName); len(all) > 0 {
				t.Errorf("after the skip: %+v", all)
			}
		})
	}
}
