// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"errors"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// outcome returns the response code and remark for the outcome of an append (RocketMQ: handlePutMessageResult).
func (h *Sender) outcome(a *store.Appended) (code int32, remark string) {
	cause := ""
	if a.Err != nil {
		cause = ": " + a.Err.Error()
	}
	switch a.Status {
	case store.OK:
		return protocol.Success, ""
	case store.FlushDiskTimeout:
		return protocol.FlushDiskTimeout, ""
	case store.FlushSlaveTimeout:
		return protocol.FlushSlaveTimeout, ""
	case store.SlaveNotAvailable:
		return protocol.SlaveNotAvailable, ""
	case store.ServiceNotAvailable:
		if errors.Is(a.Err, store.ErrNoTopic) { // deleted since the request was checked
			return protocol.TopicNotExist, a.Err.Error()
		}
		return protocol.ServiceNotAvailable, "service not available now" + cause
	case store.Busy:
		return protocol.SystemBusy, "[PC_SYNCHRONIZED]broker busy, start flow control for a while" + cause
	case store.MessageIllegal, store.PropertiesTooLong:
		e := h.illegal(h.d.Settings())
		return e.Code, e.Remark + cause
	case store.CreateFileFailed:
		return protocol.SystemError, "create mapped file failed, server is busy or broken" + cause
	}
	return protocol.SystemError, "UNKNOWN_ERROR" + cause
}

// illegal returns the error for a message that exceeds a limit.
func (h *Sender) illegal(c *Settings) *protocol.Error {
	return protocol.Errorf(protocol.MessageIllegal,
		"the message is illegal, maybe msg body or properties length not matched. msg body length limit %dB, msg properties length limit 32KB.",
		c.Store.BodyLimit())
}

// appendIDs appends the offset ids of the stored messages to dst, separated by commas.
func appendIDs(dst []byte, host netip.AddrPort, a *store.Appended) []byte {
	if len(a.PhysicalOffsets) == 0 {
		return message.AppendOffsetID(dst, host, a.PhysicalOffset)
	}
	return message.AppendOffsetIDs(dst, host, a.PhysicalOffsets)
}

// count adds the outcome of an append to the statistics. The append consists of one message or batch, or of several
// sends with one message each.
func (h *Sender) count(topic string, queueID int32, t stats.MessageType, sends int, a *store.Appended) {
	if !a.Status.Stored() {
		return
	}
	n := max(a.Count, 1)
	if sends == 1 {
		h.d.Stats.Put(topic, t, n, int(a.Bytes))
	} else {
		h.d.Stats.PutEach(topic, t, a.PhysicalOffsets, a.PhysicalOffset+a.Bytes)
	}
	if topic == protocol.TopicSchedule {
		h.d.Stats.Delay(topic, queueID, n, int(a.Bytes))
	}
}

// RecordSize returns the size of the record of a message that the broker stored in a topic, in bytes. It lacks the 24 bytes more that
// IPv6 addresses need.
func RecordSize(m *store.Message) int {
	const fixed = 91
	return fixed + len(m.Topic) + len(m.Properties) + len(m.Body)
}

// errorAnswer returns the error that a client receives for err.
func errorAnswer(err error) *protocol.Error {
	if e, ok := errors.AsType[*protocol.Error](err); ok {
		return e
	}
	return &protocol.Error{Code: protocol.SystemError, Remark: err.Error()}
}
