// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"fmt"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// The classic Java client pops if the broker tells it to. It acknowledges a message, or changes its invisible time to 10 s.
func TestJavaPushConsumerPops(t *testing.T) {
	t.Parallel()
	s, l := rig.Start(t), newLedger()
	topic := goTopic(t, s, "Popped", 2)
	rig.Goddard(t, "group", "create", "Poppers", "-n", s.NameServer())
	mode := fmt.Appendf(nil, `{"topic":%q,"consumerGroup":"Poppers","mode":"POP","popShareQueueNum":0}`, topic)
	if h, _, err := rig.Call(t.Context(), s.Broker(), int(protocol.SetMessageRequestMode), nil, mode); err != nil || h.Code != 0 {
		t.Fatalf("set the mode: %+v, %v", h, err)
	}
	p, err := client.NewProducer(client.NameServers(s.NameServer()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	const messages = 10
	for i := range messages {
		if _, err := p.Send(t.Context(), &client.Message{Topic: topic, Body: fmt.Appendf(nil, "p:%d", i)}); err != nil {
			t.Fatal(err)
		}
	}
	startPeer(t, s, l, javaV5, "worker", topic, "Poppers", "pop", "p:3:1", 16).awaitReady()
	eventually(t, 3*time.Minute, func() string { return fmt.Sprintf("each message is delivered, one twice: %v", l.all()) }, func() bool {
		return l.distinct() == messages && len(l.all()) == messages+1
	})
	if last := l.all()[messages]; last.body != "p:3" || last.topic != topic {
		t.Errorf("the last delivery is %+v", last)
	}
	retry := map[string]string{"consumerGroup": "Poppers", "topic": protocol.RetriedV1.Topic("Poppers", topic), "queueId": "0"}
	eventually(t, time.Minute, func() string { return "the retry is acknowledged" }, func() bool {
		h, _, err := rig.Call(t.Context(), s.Broker(), int(protocol.QueryConsumerOffset), retry, nil)
		return err == nil && h.ExtFields["offset"] == "1"
	})
}
