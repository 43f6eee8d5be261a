// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"fmt"
	"strconv"

	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RestoreDelayed returns the message to deliver for a record of SCHEDULE_TOPIC_XXXX. As in RocketMQ it keeps the properties DELAY,
// REAL_TOPIC and REAL_QID, which have no effect on a delivered message. Unlike in RocketMQ, with SYNC_FLUSH the append waits for
// the disk, even if the sender did not want that: otherwise the position could be ahead of the delivered messages.
func RestoreDelayed(record []byte) (store.Message, error) {
	var r message.Record
	if _, err := message.DecodeRecord(record, &r, true); err != nil {
		return store.Message{}, err
	}
	topic, _ := message.FindProperty(r.Properties, message.PropRealTopic)
	text, _ := message.FindProperty(r.Properties, message.PropRealQueueID)
	queueID, err := strconv.ParseInt(string(text), 10, 32)
	switch {
	case len(topic) == 0 || err != nil || queueID < 0:
		return store.Message{}, fmt.Errorf("no valid target: %s=%q %s=%q", message.PropRealTopic, topic, message.PropRealQueueID, text)
	case string(topic) == protocol.TopicTransHalf || string(topic) == protocol.TopicSchedule:
		return store.Message{}, fmt.Errorf("the target %s is a system topic", topic)
	}
	body, properties := splitAttached(r.Body, relocate.FirstRecord(&r).Properties)
	if n := len(properties); n > 0 && properties[n-1] != propertyEnd {
		properties = append(properties[:n:n], propertyEnd) // RocketMQ 4.9 omits the last one
	}
	return store.Message{
		Topic: string(topic), QueueID: int32(queueID), Flag: r.Flag, SysFlag: r.SysFlag,
		BornTimestamp: r.BornTimestamp, BornHost: r.BornHost, StoreHost: r.StoreHost,
		ReconsumeTimes: r.ReconsumeTimes, Body: body, Properties: properties, Delayed: true, Copy: true,
	}, nil
}

// propertyEnd is the byte after each property.
const propertyEnd = 0x02
