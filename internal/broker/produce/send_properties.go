// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"strconv"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// sentProperties holds the properties of a sent message that the broker acts on. If a name occurs twice, the last value counts, as
// in a Java map. Slices alias the request.
type sentProperties struct {
	unique      []byte // UNIQ_KEY
	delay       []byte // DELAY, as text
	keys        []byte // KEYS
	group       []byte // PGROUP
	transaction bool   // TRAN_MSG=true
	noWait      bool   // WAIT is set and not true
	delaySec    []byte // TIMER_DELAY_SEC
	delayMs     []byte // TIMER_DELAY_MS
	deliverMs   []byte // TIMER_DELIVER_MS, or else __STARTDELIVERTIME
	cancelKey   []byte // TIMER_DEL_UNIQKEY
	wasTimed    bool   // TIMER_OUT_MS: a copy of a timed message, which is not delayed again
	innerNum    bool   // INNER_NUM
	sharded     bool   // __SHARDINGKEY
	priority    []byte // _SYS_MSG_PRIORITY_
	origin      []byte // RETRY_TOPIC
	lmqs        []byte // INNER_MULTI_DISPATCH: names of LMQs, separated by commas
	receipt     receipt
}

// read parses text, and adds each property to all.
func (p *sentProperties) read(text []byte, all *message.PropertyMap) {
	*p = sentProperties{}
	message.EachProperty(text, func(name, value []byte) bool {
		p.set(name, value)
		p.receipt.note(name, value)
		all.Put(name, value)
		return true
	})
}

func (p *sentProperties) set(name, value []byte) {
	switch string(name) {
	case message.PropUniqueKey:
		p.unique = value
	case message.PropKeys:
		p.keys = value
	case message.PropProducerGroup:
		p.group = value
	case message.PropTransaction:
		p.transaction = isTrue(value)
	case message.PropWait:
		p.noWait = !isTrue(value)
	case message.PropShardingKey:
		p.sharded = true
	case message.PropPriority:
		p.priority = value
	case message.PropInnerNum:
		p.innerNum = true
	case message.PropMultiDispatch:
		p.lmqs = value
	case message.PropRetryTopic:
		p.origin = value
	case message.PropDelay:
		p.delay = value
	case message.PropTimerDelaySec:
		p.delaySec = value
	case message.PropTimerDelayMs:
		p.delayMs = value
	case message.PropTimerDeliverMs:
		p.deliverMs = value
	case message.PropStartDeliverTime:
		if p.deliverMs == nil {
			p.deliverMs = value
		}
	case message.PropTimerDelUniqueKey:
		p.cancelKey = value
	case message.PropTimerOutMs:
		p.wasTimed = true
	}
}

// notStored reports whether a property is removed from sent messages: only the broker may set it.
func notStored(name []byte) bool {
	switch string(name) {
	case message.PropPopCK, message.PropTimerDelUniqueKey, message.PropHalfOffset:
		return true
	}
	return false
}

// notStoredDelayed is notStored for messages with a delay level, which overrides the properties of timed messages.
func notStoredDelayed(name []byte) bool {
	switch string(name) {
	case message.PropTimerDelaySec, message.PropTimerDelayMs, message.PropTimerDeliverMs, message.PropStartDeliverTime:
		return true
	}
	return notStored(name)
}

// delayLevel returns the requested delay level, or 0 if there is none.
func (p *sentProperties) delayLevel() (int, error) {
	if p.delay == nil {
		return 0, nil
	}
	n, err := strconv.ParseInt(string(p.delay), 10, 32)
	return int(n), err
}

// priorityQueue returns the queue for the priority of a message in a topic. ok is false if the message has no priority, or is of a kind
// that takes precedence, as in RocketMQ.
func (p *sentProperties) priorityQueue(t *topic.Config) (id int32, ok bool) {
	if p.priority == nil || p.transaction || p.sharded || p.delay != nil || p.timed() || t.WriteQueueNums <= 0 {
		return 0, false
	}
	n, err := strconv.ParseInt(string(p.priority), 10, 32)
	return min(int32(n), t.WriteQueueNums-1), err == nil && n >= 0
}

// isTrue reports whether b is "true" in any case, like Java's Boolean.parseBoolean.
func isTrue(b []byte) bool {
	return len(b) == 4 && b[0]|0x20 == 't' && b[1]|0x20 == 'r' && b[2]|0x20 == 'u' && b[3]|0x20 == 'e'
}

// appendTracing appends the region of the broker and whether clients trace the message.
func appendTracing(p []byte, identity *Settings) []byte {
	p = message.AppendProperty(p, message.PropRegion, identity.RegionID)
	return message.AppendProperty(p, message.PropTraceOn, strconv.FormatBool(identity.TraceOn))
}
