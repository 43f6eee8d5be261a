// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package handler

import (
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrSharedOffsets returns the refusal of a request that treats the offsets of a group with deliver.to=all as one
// position.
func ErrSharedOffsets(group string) error {
	return protocol.Errorf(protocol.InvalidParameter,
		"group %.255s has deliver.to=all, so each member has its own offsets: "+
			"move all of them with 'goddard offset reset'", group)
}

// IsBrokerGroup reports whether a consumer group is the system group that tracks transactions. Only the broker itself
// may commit the offset of that group.
//
// The offset is a position in the queue of half messages. At its next start, the broker treats all transactions before
// that position as ended. If a client could move the offset forward, pending transactions would be lost.
func IsBrokerGroup[T string | []byte](group T) bool { return string(group) == protocol.GroupSysTrans }

// ErrBrokerGroup refuses a change of the offsets of a group for which IsBrokerGroup is true.
var ErrBrokerGroup = protocol.Errorf(protocol.NoPermission,
	"the broker itself commits the offsets of group %s. With other offsets, pending transactions would be lost",
	protocol.GroupSysTrans)

// ResumedOffset returns the physical offset of the message that RESUME_CHECK_HALF_MESSAGE names.
func ResumedOffset(f header.Fields) (int64, error) {
	var req protocol.ResumeCheckHeader
	if err := header.Decode(f, &req); err != nil {
		return 0, err
	}
	_, offset, err := message.ParseOffsetID(req.MsgID)
	if err != nil {
		return 0, protocol.Errorf(protocol.SystemError, "msgId %.64q is not the offset id of a message", req.MsgID)
	}
	return offset, nil
}
