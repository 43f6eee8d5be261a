// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"maps"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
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

// hasOnlySeries checks all series of a metric, by the labels topic and is_retry.
func (r *running) hasOnlySeries(name string, want map[string]float64) {
	r.Helper()
	r.untilSeries(name, "topic is_retry", want)
	if got := r.series(name, "topic", "is_retry"); !maps.Equal(got, want) {
		r.Errorf("%s is %v, want %v", name, got, want)
	}
}

// After a change of enableRetryTopicV2, the group has two retry topics, which share their series.
func TestPopRetriesHaveTheOriginalTopicInMetrics(t *testing.T) {
	t.Parallel()
	p := start(t).popper()
	first := "topic=" + p.topicName + " is_retry=false"
	retried := "topic=" + p.topicName + " is_retry=true"
	p.sends("a b c")
	list := p.gets("a b c")
	p.hide(list[0], 0)
	p.readable(protocol.RetriedV1.Topic(p.groupName, p.topicName), 0, 1)
	p.set(func(c *broker.Config) { c.Pop.RetryV2 = true })
	p.hide(list[1], 0)
	p.readable(protocol.RetriedV2.Topic(p.groupName, p.topicName), 0, 1)
	p.hasOnlySeries("rocketmq_consumer_lag_messages", map[string]float64{first: 1, retried: 2})
	p.hasOnlySeries("goddard_consumer_lag_matching_messages", map[string]float64{first: 1, retried: 2})
	p.hasOnlySeries("rocketmq_consumer_ready_messages", map[string]float64{first: 0, retried: 2})
	p.until("the retries have an age", func() bool {
		return p.series("rocketmq_consumer_lag_latency_milliseconds", "topic", "is_retry")[retried] > 0
	})

	p.sends("d")
	p.readable(p.topicName, 0, 4)
	mixed := p.try(nil) // one response with messages of all three topics
	p.hasOnlySeries("rocketmq_messages_out_total", map[string]float64{first: 4, retried: 2})
	p.hasOnlySeries("rocketmq_consumer_inflight_messages", map[string]float64{first: 2, retried: 2})
	size := p.series("rocketmq_throughput_out_total", "topic", "is_retry")
	if size[retried] <= 0 || size[retried] >= float64(len(mixed.Body)) {
		t.Errorf("%v bytes of retries in a response of %d bytes", size[retried], len(mixed.Body))
	}
}

func TestRetryTopicsOfPullConsumersKeepTheirNamesInMetrics(t *testing.T) {
	t.Parallel()
	r := start(t)
	g := r.group()
	other := r.group(func(c *protocol.SubscriptionGroupConfig) { c.GroupName = g + "_orders" })
	want := map[string]float64{}
	// The retry topic of the other group has the name that the POP retries of g in the topic orders would have.
	for _, retries := range []string{protocol.RetryTopic(g), protocol.RetryTopic(other)} {
		r.send(retries, "a", nil)
		r.readable(retries, 0, 1)
		r.commit(retries, g, 0, 0)
		r.pull(retries, g, 0, nil)
		want["consumer_group="+g+" topic="+retries+" is_retry=true"] = 1
	}
	r.untilSeries("rocketmq_consumer_lag_messages", "consumer_group topic is_retry", want)
	r.untilSeries("rocketmq_messages_out_total", "consumer_group topic is_retry", want)
}

// An autoscaler starts the first member of a group only if the group has a lag. See docs/operate/consumers.md.
func TestResetGivesALagToAGroupThatHasNeverRun(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic, g := r.topic(), r.group()
	series := "topic=" + topic + " is_retry=false"
	r.success(protocol.InvokeBrokerToResetOffset, ext{"topic": topic, "group": g, "timestamp": 0, "isForce": true})
	r.hasOnlySeries("rocketmq_consumer_lag_messages", map[string]float64{series: 0})
	r.fill(topic, 3, "")
	r.hasOnlySeries("rocketmq_consumer_lag_messages", map[string]float64{series: 3})
}
