// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"fmt"
	"strconv"
	"strings"
)

// PoppedMessage is what the header of a PopResponse says about one message of its body.
type PoppedMessage struct {
	Handle ReceiptHandle
	// Redeliveries is the number of earlier deliveries of an ordered pop. If it is above 0, it replaces the reconsume times
	// of the stored message.
	Redeliveries int32
}

// SetHandles sets the lists of the response. The messages of one queue follow each other, in the order of their offsets.
//
//	startOffsetInfo  MARK QUEUE START;...
//	msgOffsetInfo    MARK QUEUE OFFSET,OFFSET,...;...
//	orderCountInfo   MARK qoQUEUE%OFFSET COUNT;...;MARK QUEUE LOWEST-COUNT;...
func (r *PopResponse) SetHandles(messages []PoppedMessage) {
	var starts, offsets, counts []byte
	entry := func(list []byte, h *ReceiptHandle, prefix string) []byte {
		if len(list) > 0 {
			list = append(list, ';')
		}
		return strconv.AppendInt(append(append(list, '0'+byte(h.Retry), ' '), prefix...), int64(h.QueueID), 10)
	}
	for len(messages) > 0 {
		first, lowest := &messages[0].Handle, messages[0].Redeliveries
		starts = strconv.AppendInt(append(entry(starts, first, ""), ' '), first.StartOffset, 10)
		offsets = entry(offsets, first, "")
		for separator := byte(' '); len(messages) > 0; messages, separator = messages[1:], ',' {
			h, count := &messages[0].Handle, messages[0].Redeliveries
			if h.Retry != first.Retry || h.QueueID != first.QueueID {
				break
			}
			offsets = strconv.AppendInt(append(offsets, separator), h.Offset, 10)
			if lowest = min(lowest, count); count > 0 {
				counts = fmt.Appendf(entry(counts, h, "qo"), "%%%d %d", h.Offset, count)
			}
		}
		if first.Ordered() {
			counts = strconv.AppendInt(append(entry(counts, first, ""), ' '), int64(lowest), 10)
		}
	}
	r.StartOffsetInfo, r.MsgOffsetInfo, r.OrderCountInfo = string(starts), string(offsets), string(counts)
}

// UnchangedRetry returns the mark of the retry topic that a popped record names instead of the requested topic, or
// NotRetried. A broker sends a retry unchanged if its properties have no room for the handle.
func UnchangedRetry(group, requested, named string) RetryMark {
	if named == requested {
		return NotRetried
	}
	_, mark := SplitPopRetryTopic(group, named)
	return mark
}

// Handle returns the handle of a message in the body, as a client builds it. The handle has no physical offset.
//
// unchanged is the result of UnchangedRetry. Any other retry has its handle in the property POP_CK: pass that property
// as popCK, or "".
func (r *PopResponse) Handle(
	broker string, unchanged RetryMark, queueID int32, offset int64, popCK string,
) (PoppedMessage, error) {
	if popCK != "" && unchanged == NotRetried {
		h, err := ParseReceiptHandle(popCK)
		return PoppedMessage{Handle: h}, err
	}
	m := PoppedMessage{Handle: ReceiptHandle{StartOffset: offset, PopTime: r.PopTime, InvisibleTime: r.InvisibleTime,
		ReviveQueue: r.ReviveQueue, Broker: broker, QueueID: queueID, Offset: offset, PhysicalOffset: -1}}
	if unchanged != NotRetried {
		m.Handle.Retry = unchanged
		return m, nil
	}
	queue := strconv.Itoa(int(queueID))
	if start, ok := listedNumber(r.StartOffsetInfo, "0 "+queue+" ", 64); ok {
		m.Handle.StartOffset = start
	} else if r.StartOffsetInfo != "" {
		return PoppedMessage{}, fmt.Errorf("%w: the response has no start offset for queue %d", ErrReceiptHandle, queueID)
	}
	if r.OrderCountInfo != "" {
		count, ok := listedNumber(r.OrderCountInfo, "0 qo"+queue+"%"+strconv.FormatInt(offset, 10)+" ", 32)
		if !ok {
			count, _ = listedNumber(r.OrderCountInfo, "0 "+queue+" ", 32)
		}
		m.Redeliveries = int32(count)
	}
	return m, nil
}

// listedNumber returns the number after key in a list of entries that are separated by semicolons.
func listedNumber(list, key string, bits int) (int64, bool) {
	for entry := range strings.SplitSeq(list, ";") {
		if text, ok := strings.CutPrefix(entry, key); ok {
			n, err := strconv.ParseInt(text, 10, bits)
			return n, err == nil
		}
	}
	return 0, false
}
