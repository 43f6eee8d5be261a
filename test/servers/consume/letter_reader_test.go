// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// oldLetter gives the group base a dead letter that has used up the default number of retries, and returns its topic.
func (r *release) oldLetter() string {
	r.member(base, "worker").subscribe("*").leave()
	r.giveUp(orders)
	return protocol.DeadLetterTopic(base)
}

// giveUp sends a message of a topic to the dead letters of the group base, as Java's orderly consumer does.
func (r *release) giveUp(topic string) {
	r.ask(protocol.SendMessage, fields{
		"producerGroup": "shop", "topic": protocol.RetryTopic(base), "queueId": 0, "flag": 0, "sysFlag": 0, "bornTimestamp": 1,
		"defaultTopic": protocol.TopicDefault, "defaultTopicQueueNums": 1, "reconsumeTimes": 17,
		"properties": string(message.AppendProperty(nil, message.PropRetryTopic, topic)),
	}, 'm')
	time.Sleep(time.Second)
}

func TestPopReaderOfADeadLetterHasAllAttempts(t *testing.T) {
	for _, group := range []string{"alerts", base} {
		t.Run(group, func(t *testing.T) {
			run(t, func(r *release) {
				letters := r.oldLetter()
				r.define(group)
				for failures := range 17 {
					resp := r.call(protocol.PopMessage, fields{
						"consumerGroup": group, "topic": letters, "queueId": -1, "maxMsgNums": 1, "invisibleTime": 5000, "pollTime": 0, "initMode": 0,
					})
					records, err := message.DecodeAll(resp.Body)
					if err != nil || len(records) != 1 || int(records[0].ReconsumeTimes) != failures {
						r.Fatalf("after %d failures: %+v, %v", failures, records, err)
					}
					time.Sleep(10 * time.Second)
				}
				r.gets(protocol.GroupTools, letters, "m")
				if group != base {
					r.gets(protocol.GroupTools, protocol.DeadLetterTopic(group), "m")
				}
			})
		})
	}
}

func TestPullReaderOfADeadLetterGetsARetry(t *testing.T) {
	run(t, func(r *release) {
		letters := r.oldLetter()
		r.define("alerts")
		r.is(r.sendBack("alerts", r.gets("alerts", letters, "m")[0].PhysicalOffset), "0")
		time.Sleep(time.Minute)
		retry := r.gets("alerts", protocol.RetryTopic("alerts"), "m")[0]
		origin, _ := message.FindProperty(retry.Properties, message.PropRetryTopic)
		from, _ := message.FindProperty(retry.Properties, message.PropReadFrom)
		r.is(fmt.Sprintf("%d %s %s", retry.ReconsumeTimes, origin, from), "1 "+orders+" "+letters)
	})
}

func TestDeadLetterDoesNotReturnToItsTopic(t *testing.T) {
	run(t, func(r *release) {
		letters := r.oldLetter()
		letter := r.gets(base, letters, "m")[0]
		r.ask(protocol.ConsumerSendMsgBack, fields{"group": base, "offset": letter.PhysicalOffset, "delayLevel": -1})
		r.giveUp(letters)
		r.restart()
		r.gets(base, letters, "")
		r.giveUp(orders)
		r.gets(base, letters, "m")
	})
}
