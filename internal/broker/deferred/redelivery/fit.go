// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// expendable are the properties that are removed from a copy, in this order, until the others fit. None is set by the application.
// The last one is the original topic: without it, clients show the retry topic to the application.
var expendable = []string{
	message.PropTimerEnqueueMs, message.PropTimerDequeueMs, message.PropTimerRollTimes, message.PropFailureReason, message.PropRealTopic, message.PropRealQueueID, message.PropDelay, message.PropWait,
	message.PropReconsumeTime, message.PropMaxReconsumeTimes, message.PropConsumeStart, message.PropMinOffset, message.PropMaxOffset,
	message.PropCluster, message.PropRegion, message.PropTraceOn, message.PropOriginID, message.PropReadFrom, message.PropRetryTopic,
}

// address are the properties that say where a message in SCHEDULE_TOPIC_XXXX or rmq_sys_wheel_timer is delivered.
var address = []string{message.PropRealTopic, message.PropRealQueueID, message.PropDelay}

// attachedPrefix starts a part of the property text of a delayed message whose own properties are attached to the body:
// "ATTACHED=n" means that they are the last n bytes. The part has no 0x01, so it is not a property, and clients cannot set it:
// Goddard and Java brokers store only well-formed properties of a delayed message. A Java broker that takes over the store ignores
// it and delivers the properties as part of the body.
const attachedPrefix = "ATTACHED="

// Fit reduces the properties of a copy to limit bytes. It removes as few as possible, and only those that the broker
// and clients have added. For a delayed message, it may attach properties to the body instead. It returns an error if
// the properties of the application alone are too long.
//
// A copy has more properties than its original, for example the name of the original topic. These can push it over the
// size limit for properties. Fit makes it possible to deliver every message that the broker has accepted.
func Fit(m *store.Message, limit int) error {
	if len(m.Properties) <= limit {
		return nil
	}
	waits := m.Topic == protocol.TopicSchedule
	own, to := m.Properties, []byte(nil)
	if waits {
		own = message.NormalizeProperties(nil, m.Properties, address...)
		for _, name := range address {
			value, _ := message.FindProperty(m.Properties, name)
			to = message.AppendProperty(to, name, string(value))
		}
	}
	for ok := true; ok && len(own) > limit; {
		own, ok = shorten(own, expendable)
	}
	switch {
	case len(own) > limit:
		return fmt.Errorf("%d bytes of properties, %d are allowed", len(own), limit)
	case len(own)+len(to) <= limit:
		m.Properties = message.AppendInMapOrder(nil, append(own, to...), nil)
	default:
		// The properties of this delayed message fit, but not together with those that say where to deliver it. Attach
		// them to the body instead of removing more. RestoreDelayed detaches them.
		m.Body = slices.Concat(m.Body, own)
		m.Properties = append(to, attachedPrefix+strconv.Itoa(len(own))...)
		m.Properties = append(m.Properties, propertyEnd)
	}
	return nil
}

// splitAttached returns the body and the properties of a delayed message, and detaches the properties if Fit attached them. If the
// number of bytes is invalid, it was not written by Fit, and the message is returned unchanged.
func splitAttached(body, properties []byte) (ownBody, ownProperties []byte) {
	for piece := range bytes.SplitSeq(properties, []byte{propertyEnd}) {
		digits, found := bytes.CutPrefix(piece, []byte(attachedPrefix))
		if !found {
			continue
		}
		n, err := strconv.Atoi(string(digits))
		if err == nil && 0 <= n && n <= min(len(body), message.MaxProperties) {
			return body[:len(body)-n], body[len(body)-n:]
		}
	}
	return body, properties
}

// Shorten removes one expendable property from a message that the store refused with PropertiesTooLong, because the broker or the store
// itself has added some. It returns false if there is none. A timed message that is stored again keeps its address.
func Shorten(m *store.Message) (ok bool) {
	names := expendable
	if m.Topic == protocol.TopicWheelTimer {
		names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(address, name) })
	}
	m.Properties, ok = shorten(m.Properties, names)
	return ok
}

// shorten returns properties without the first one of these that they have. ok is false if they have none.
func shorten(properties []byte, names []string) (shorter []byte, ok bool) {
	for _, name := range names {
		if _, found := message.FindProperty(properties, name); found {
			return message.NormalizeProperties(nil, properties, name), true
		}
	}
	return properties, false
}

// DropLMQs removes the list of LMQs from a message that the store refused because of it. It returns false if there is no list.
func DropLMQs(m *store.Message) (ok bool) {
	if _, ok = message.FindProperty(m.Properties, message.PropMultiDispatch); ok {
		m.Properties = message.NormalizeProperties(nil, m.Properties, message.PropMultiDispatch)
	}
	return ok
}
