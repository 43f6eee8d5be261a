// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"strconv"

	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// timed reports whether a message asks for delivery at a certain time. The retry of a timed message that was already
// delivered still has the timer properties. It must not wait again, so the result is false for it.
func (p *sentProperties) timed() bool {
	return !p.wasTimed && (p.delaySec != nil || p.delayMs != nil || p.deliverMs != nil)
}

// deliverAt returns the requested delivery time in Unix milliseconds. A delay in seconds takes precedence over a delay
// in milliseconds, which takes precedence over an absolute time.
func (p *sentProperties) deliverAt(now int64) (int64, error) {
	text, unit := p.deliverMs, int64(0)
	switch {
	case p.delaySec != nil:
		text, unit = p.delaySec, 1000
	case p.delayMs != nil:
		text, unit = p.delayMs, 1
	}
	return dueTime(text, unit, now)
}

// dueTime converts a delay that begins now to a time in Unix milliseconds. The unit is in milliseconds. If it is 0,
// the text is already such a time.
func dueTime(text []byte, unit, now int64) (int64, error) {
	n, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil || unit == 0 {
		return n, err
	}
	const longest = 1 << 50 // the longest delay in milliseconds, so that now + delay cannot overflow
	return now + max(min(n, longest/unit), -longest/unit)*unit, nil
}

// schedule sets s.due to the delivery time of a timed message. If that time has passed, it leaves s.due unset, so the
// message goes straight to its topic.
func (h *Sender) schedule(s *sending) error {
	now := h.d.Timers.Now().UnixMilli()
	due, err := s.deliveryTime(now)
	if due > now {
		s.due = due
	}
	return err
}

// deliveryTime returns the time that a timed message asks for, in Unix milliseconds. The checks and error responses match
// RocketMQ's method HookUtils.handleScheduleMessage.
func (s *sending) deliveryTime(now int64) (int64, error) {
	c := &s.cfg.Timer
	if !c.Enable {
		return 0, errNoTimers
	}
	due, err := s.sent.deliverAt(now)
	if err != nil || due-now > c.MaxDelay.Milliseconds() {
		return 0, illegalTime(c)
	}
	return due, nil
}

var errNoTimers = protocol.Errorf(protocol.SystemError, "accurate timer message is not enabled, timerWheelEnable is false")

// scheduleHalf sets s.due if a half message has a delay level or a delivery time, even one that has passed. The delay
// counts from the send. The message waits among the timed messages once it is committed.
func (h *Sender) scheduleHalf(s *sending, level int) (err error) {
	now := h.d.Timers.Now().UnixMilli()
	due := now
	switch levels := h.d.Levels(); {
	case s.dead || (level <= 0 && !s.sent.timed()):
		return nil
	case level <= 0:
		due, err = s.deliveryTime(now)
	case s.cfg.Timer.Enable:
		due += levels.Delay(levels.Clamp(level)).Milliseconds()
	default:
		err = errNoTimers
	}
	if err != nil {
		return err
	}
	if due > now && h.d.Format.Finished() < dataformat.V10 { // A Java broker would deliver it at the commit.
		return protocol.Errorf(protocol.MessageIllegal, "a message in a transaction cannot have a delay: %v", dataformat.ErrNotFinished)
	}
	s.due = max(due, 1)
	return nil
}

func illegalTime(c *TimerSettings) error {
	return protocol.Errorf(protocol.MessageIllegal,
		"timer message illegal, "+string(protocol.ErrDelayTooLong)+" %dms; "+
			"or if set del msg, the delay time should be bigger than the current time", c.MaxDelay.Milliseconds())
}

// RecallTime returns the time to put into the recall handle, with which a client can cancel a timed message. The broker
// uses that time to find the message's slot, which is the interval in which the message is due.
//
// The argument identifies the slot by the last millisecond before it (see timer.SlotOf). The result is the first
// millisecond inside it. For example, slot 1000 covers the times 1001 to 2000, and RecallTime(1000) is 1001.
func RecallTime(slot int64) int64 { return slot + 1 }

// writeTimed addresses a timed message to rmq_sys_wheel_timer, the system topic in which it waits until it is due. It
// saves the message's real topic and queue in its properties.
func (s *sending) writeTimed() {
	all := &s.all
	m := &s.message
	slot := timer.SlotOf(s.due, s.cfg.Timer.Precision)
	all.PutText(message.PropTimerOutMs, strconv.FormatInt(slot, 10))
	all.PutText(message.PropRealTopic, m.Topic)
	all.PutText(message.PropRealQueueID, strconv.Itoa(int(m.QueueID)))
	s.writeHandle()
	m.Topic = protocol.TopicWheelTimer
	m.QueueID = 0
	m.PreparedOffset = s.due
}

// writeHandle sets the recall handle of a message that is due at s.due. The message must still name its real topic.
func (s *sending) writeHandle() {
	if topic := s.message.Topic; !protocol.IsRetryTopic(topic) {
		slot := timer.SlotOf(s.due, s.cfg.Timer.Precision)
		s.handle = protocol.AppendRecallHandle(s.handle, topic, s.cfg.Broker, RecallTime(slot), s.uniqueID)
	}
}
