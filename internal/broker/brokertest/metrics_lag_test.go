// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokertest

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestNothingIsInFlightAfterAReset(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, g := r.topic(), r.group()
	r.fill(topic, 5, "")
	r.pull(topic, g, 0, nil)
	r.commit(topic, g, 0, 5)
	r.success(protocol.InvokeBrokerToResetOffset, ext{"topic": topic, "group": g, "timestamp": 0, "isForce": true})
	r.untilSeries("rocketmq_consumer_ready_messages", "topic", map[string]float64{"topic=" + topic: 5})
	r.untilSeries("rocketmq_consumer_inflight_messages", "topic", map[string]float64{"topic=" + topic: 0})
}

func TestLagLatencyOfATopicThatWasCreatedAgain(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, g := r.topic(), r.group()
	latency := func() float64 { return r.series("rocketmq_consumer_lag_latency_milliseconds", "topic")["topic="+topic] }
	r.fill(topic, 1, "")
	r.commit(topic, g, 0, 0)
	r.until("the message has an age", func() bool { return latency() > 50 })
	r.success(protocol.DeleteTopicInBroker, ext{"topic": topic})
	created := time.Now()
	r.success(protocol.UpdateAndCreateTopic, topicExt(topic, nil))
	r.fill(topic, 1, "")
	r.pull(topic, g, 0, nil)
	r.commit(topic, g, 0, 0)
	r.until("the new message has an age", func() bool { return latency() > 0 })
	if got, most := latency(), time.Since(created).Milliseconds()+1; got > float64(most) {
		t.Errorf("the message is %v ms old, the topic %d ms", got, most)
	}
}
