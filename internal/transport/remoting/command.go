// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/header"
)

// Serializer is the format of a frame's header (RocketMQ: SerializeType).
type Serializer uint8

// The two header formats.
const (
	JSON   Serializer = 0
	Binary Serializer = 1 // RocketMQ: ROCKETMQ
)

// String returns RocketMQ's name of the format.
func (s Serializer) String() string {
	switch s {
	case JSON:
		return "JSON"
	case Binary:
		return "ROCKETMQ"
	}
	return "UNKNOWN"
}

// Flag bits of a command.
const (
	FlagResponse = 1 // set in responses
	FlagOneway   = 2 // set in requests that expect no response
)

// Command is a request or a response (RocketMQ: RemotingCommand).
//
// The fields and the body of a received command point into the connection's read buffer. They are valid until the handler
// returns; use Clone to keep them.
type Command struct {
	Code       int32
	Opaque     int32
	Flag       int32
	Version    int32    // MQVersion ordinal of the sender
	Language   Language // of the sender
	Serializer Serializer
	Remark     string
	Fields     header.Fields
	// Header, if set, writes extFields before Fields when the command is sent. It is nil in received commands.
	Header header.Encoder
	// EmptyFields writes an empty extFields object in JSON if there are no fields. RocketMQ's responses with a custom header
	// class have one.
	EmptyFields bool
	Body        []byte
	// File, if set, replaces Body in a response. Sending then waits for the disk.
	File FileBody

	// ResponseBuffer is an empty buffer in which Conn.Call returns the response to this request, if it fits. After an
	// error, a late response may still be copied into it. It may be nil.
	ResponseBuffer []byte
}

// IsResponse reports whether c is a response.
func (c *Command) IsResponse() bool { return c.Flag&FlagResponse != 0 }

// IsOneway reports whether the sender expects no response.
func (c *Command) IsOneway() bool { return c.Flag&FlagOneway != 0 }

// Size returns the number of bytes of the fields and of the body.
func (c *Command) Size() int {
	n := len(c.Body)
	for i := range c.Fields {
		n += len(c.Fields[i].Key) + len(c.Fields[i].Value)
	}
	return n
}

// Clone returns a copy that does not point into the read buffer. Its fields and body share one allocation.
func (c *Command) Clone() *Command { return c.cloneInto(nil) }

// cloneInto is like Clone, but uses the memory of an empty buffer if that is large enough.
func (c *Command) cloneInto(mem []byte) *Command {
	d := *c
	d.Remark = strings.Clone(c.Remark)
	if size := c.Size(); mem == nil || cap(mem) < size {
		mem = make([]byte, 0, size)
	}
	keep := func(b []byte) []byte {
		if b == nil {
			return nil
		}
		at := len(mem)
		mem = append(mem, b...)
		return mem[at:len(mem):len(mem)]
	}
	d.Fields = nil
	if len(c.Fields) > 0 {
		d.Fields = make(header.Fields, len(c.Fields))
		for i, f := range c.Fields {
			d.Fields[i] = header.Field{Key: keep(f.Key), Value: keep(f.Value)}
		}
	}
	d.Body = keep(c.Body)
	return &d
}

// reset clears c. It keeps the memory of the fields unless that is unusually large.
func (c *Command) reset() {
	fields := c.Fields[:0]
	if cap(fields) > 128 {
		fields = nil
	}
	*c = Command{Fields: fields}
}
