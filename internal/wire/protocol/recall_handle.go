// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"encoding/base64"
	"errors"
	"strconv"
	"strings"
)

// RecallHandle identifies a timed message that is not delivered yet. Its text is the base64url encoding of
// "v1 TOPIC BROKER TIME ID" (RocketMQ: RecallMessageHandle).
type RecallHandle struct {
	Topic     string
	Broker    string // name
	DeliverAt int64  // ms
	ID        string // UNIQ_KEY
}

const recallVersion = "v1"

// ErrRecallHandle is returned for a text that is no recall handle.
var ErrRecallHandle = errors.New("recall handle is invalid")

// String returns the text of the handle.
func (h RecallHandle) String() string {
	return string(AppendRecallHandle(nil, h.Topic, h.Broker, h.DeliverAt, []byte(h.ID)))
}

// AppendRecallHandle appends the text of a handle to dst.
func AppendRecallHandle(dst []byte, topic, broker string, deliverAt int64, id []byte) []byte {
	var buffer [256]byte
	b := append(buffer[:0], recallVersion+" "...)
	b = append(append(b, topic...), ' ')
	b = append(append(b, broker...), ' ')
	b = append(strconv.AppendInt(b, deliverAt, 10), ' ')
	return base64.URLEncoding.AppendEncode(dst, append(b, id...))
}

// ParseRecallHandle returns the handle with a text.
func ParseRecallHandle(text string) (RecallHandle, error) {
	decoded, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil {
		return RecallHandle{}, ErrRecallHandle
	}
	fields := strings.Split(string(decoded), " ")
	if len(fields) != 5 || fields[0] != recallVersion || fields[1] == "" || fields[2] == "" || fields[4] == "" {
		return RecallHandle{}, ErrRecallHandle
	}
	at, err := strconv.ParseInt(fields[3], 10, 64)
	if err != nil {
		return RecallHandle{}, ErrRecallHandle
	}
	return RecallHandle{Topic: fields[1], Broker: fields[2], DeliverAt: at, ID: fields[4]}, nil
}
