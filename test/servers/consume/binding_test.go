// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestNewTopicRefusesASecondNamespace(t *testing.T) {
	run(t, func(r *release) {
		send := func(namespace, topic string) int32 {
			f := fields{"a": "p", "b": topic, "c": "TBW102", "d": 4, "e": 0, "f": 0, "g": 1, "h": 0, "ns": namespace}
			return r.call(protocol.SendMessageV2, f, 'm').Code
		}
		for _, namespace := range []string{"", "prod", ""} {
			if code := send(namespace, orders); code != protocol.Success {
				r.Fatalf("send in %q: code %d", namespace, code)
			}
		}
		if code := send("prod", "created"); code != protocol.Success {
			r.Fatalf("first send: code %d", code)
		}
		time.Sleep(time.Second)
		r.restart()

		heartbeat := javajson.Marshal(&protocol.HeartbeatData{ClientID: "c", ConsumerDataSet: []protocol.ConsumerData{{
			GroupName:           base,
			SubscriptionDataSet: []*protocol.SubscriptionData{{Topic: orders, SubString: "*"}},
		}}}, javajson.Bare)
		inTest := fields{"ns": "test", "consumerGroup": base, "topic": orders}
		for what, code := range map[string]int32{
			"send":                    send("test", orders),
			"send to a created topic": send("test", "created"),
			"pull":                    r.call(protocol.PullMessage, inTest).Code,
			"pop":                     r.call(protocol.PopMessage, inTest).Code,
			"commit":                  r.call(protocol.UpdateConsumerOffset, inTest).Code,
			"heartbeat":               r.call(protocol.HeartBeat, fields{"ns": "test"}, heartbeat...).Code,
		} {
			if code != protocol.NoPermission {
				r.Errorf("%s: code %d", what, code)
			}
		}
		if code := send("test", refunds); code != protocol.Success {
			r.Errorf("send to another topic: code %d", code)
		}
		r.gets(base, orders, "m m m")
	})
}
