// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"errors"
	"strconv"
	"strings"
)

// RetryMark tells which topic stores a popped message.
type RetryMark uint8

// Values of RetryMark.
const (
	NotRetried RetryMark = 0 // the topic of the subscription
	RetriedV1  RetryMark = 1 // %RETRY%group_topic
	RetriedV2  RetryMark = 2 // %RETRY%group+topic
)

// ParseRetryMark returns the mark that a digit stands for.
func ParseRetryMark(text string) (RetryMark, bool) {
	if len(text) != 1 || text[0] < '0' || text[0] > '2' {
		return 0, false
	}
	return RetryMark(text[0] - '0'), true
}

// Topic returns the name of the topic with this mark, for a group that subscribes to topic.
func (m RetryMark) Topic(group, topic string) string {
	switch m {
	case RetriedV1:
		return RetryPrefix + group + "_" + topic
	case RetriedV2:
		return RetryPrefix + group + "+" + topic
	}
	return topic
}

// SplitPopRetryTopic is the inverse of RetryMark.Topic. A topic that is no POP retry topic of the group is returned
// unchanged, with NotRetried.
func SplitPopRetryTopic(group, stored string) (topic string, mark RetryMark) {
	rest, retry := strings.CutPrefix(stored, RetryPrefix)
	rest, own := strings.CutPrefix(rest, group)
	switch {
	case !retry || !own || len(rest) < 2:
	case rest[0] == '_':
		return rest[1:], RetriedV1
	case rest[0] == '+':
		return rest[1:], RetriedV2
	}
	return stored, NotRetried
}

// OrderedReviveQueue is the revive queue in the handles of an ordered pop.
const OrderedReviveQueue int32 = 999

// ReceiptHandle identifies one delivery of a popped message (RocketMQ: ExtraInfoUtil, ReceiptHandle, property POP_CK).
// Its text is the fields in this order, separated by blanks. The last field is optional.
type ReceiptHandle struct {
	StartOffset    int64 // where the pop began to read the queue
	PopTime        int64 // ms
	InvisibleTime  int64 // ms
	ReviveQueue    int32
	Retry          RetryMark
	Broker         string // name
	QueueID        int32
	Offset         int64 // in the queue
	PhysicalOffset int64 // -1: not in the text
}

// ErrReceiptHandle is returned for a text that is no receipt handle.
var ErrReceiptHandle = errors.New("receipt handle is invalid")

// Ordered reports whether the message comes from an ordered pop.
func (h ReceiptHandle) Ordered() bool {
	if member := MemberOfReviveQueue(h.ReviveQueue); member > 0 {
		return h.ReviveQueue == MemberReviveQueue(member, true)
	}
	return h.ReviveQueue == OrderedReviveQueue
}

// VisibleAt returns the time at which the handle expires, ms.
func (h ReceiptHandle) VisibleAt() int64 { return h.PopTime + h.InvisibleTime }

// StoredTopic returns the topic that stores the message, for a group that subscribes to topic.
func (h ReceiptHandle) StoredTopic(group, topic string) string { return h.Retry.Topic(group, topic) }

// String returns the text of the handle.
func (h ReceiptHandle) String() string {
	var buffer [128]byte
	return string(h.Append(buffer[:0]))
}

// Append appends the text of the handle to b.
func (h ReceiptHandle) Append(b []byte) []byte {
	for _, n := range [...]int64{h.StartOffset, h.PopTime, h.InvisibleTime, int64(h.ReviveQueue), int64(h.Retry)} {
		b = append(strconv.AppendInt(b, n, 10), ' ')
	}
	b = append(append(b, h.Broker...), ' ')
	b = append(strconv.AppendInt(b, int64(h.QueueID), 10), ' ')
	b = strconv.AppendInt(b, h.Offset, 10)
	if h.PhysicalOffset >= 0 {
		b = strconv.AppendInt(append(b, ' '), h.PhysicalOffset, 10)
	}
	return b
}

// ParseReceiptHandle returns the handle with a text. It ignores fields after the ninth, which RocketMQ's proxy can add.
func ParseReceiptHandle(text string) (ReceiptHandle, error) {
	valid := true
	next := func() (field string) {
		field, text, _ = strings.Cut(text, " ")
		return field
	}
	number := func(bits int) int64 {
		n, err := strconv.ParseInt(next(), 10, bits)
		valid = valid && err == nil
		return n
	}
	h := ReceiptHandle{StartOffset: number(64), PopTime: number(64), InvisibleTime: number(64), ReviveQueue: int32(number(32))}
	mark, marked := ParseRetryMark(next())
	h.Retry, h.Broker = mark, next()
	h.QueueID, h.Offset, h.PhysicalOffset = int32(number(32)), number(64), -1
	if text != "" {
		h.PhysicalOffset = max(number(64), -1)
	}
	if !valid || !marked || h.Broker == "" {
		return ReceiptHandle{}, ErrReceiptHandle
	}
	return h, nil
}
