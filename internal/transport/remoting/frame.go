// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/goddard-mq/goddard/internal/wire/header"
)

// A frame (RocketMQ: NettyEncoder, NettyDecoder, RemotingCommand):
//
//	0        4      5           8                 8+headerLen
//	+--------+------+-----------+-----------------+------ - -
//	| length | form | headerLen | header          | body
//	+--------+------+-----------+-----------------+------ - -
//	    4       1         3         headerLen       length - 4 - headerLen
//
// length is the number of bytes that follow it. form is a Serializer. Numbers are big-endian. There is no difference between
// no body and an empty one.
const (
	lengthBytes    = 4
	prefixBytes    = 8 // length word and header word
	maxHeaderBytes = 1<<24 - 1
	// maxFields limits the memory for decoded fields. Requests of real clients have about twenty.
	maxFields = 4096
)

// DecodeFrame decodes a frame without its length word into c. Fields and body of c point into b. Escaped JSON texts are
// decoded in place, which changes b. The memory of c.Fields is reused. The error is a *FrameError.
func DecodeFrame(c *Command, b []byte) error {
	c.reset()
	if len(b) < lengthBytes {
		return badFrame("length word below 4")
	}
	word := binary.BigEndian.Uint32(b)
	n := int(word & maxHeaderBytes)
	if n > len(b)-lengthBytes {
		return badFrame("header longer than the frame")
	}
	head := b[lengthBytes : lengthBytes+n : lengthBytes+n]
	if body := b[lengthBytes+n : len(b) : len(b)]; len(body) > 0 {
		c.Body = body
	}
	switch c.Serializer = Serializer(word >> 24); c.Serializer {
	case JSON:
		return decodeJSON(c, head)
	case Binary:
		return decodeBinary(c, head)
	}
	return badFrame(fmt.Sprintf("unknown header form %d", word>>24))
}

// AppendFrame appends c, including the length word, to dst. The header is JSON if the code does not fit into a binary one. If
// c is too large, AppendFrame returns dst unchanged and an error that wraps ErrTooLarge.
func AppendFrame(dst []byte, c *Command) ([]byte, error) {
	var e encoder
	e.b = dst
	err := e.frame(c, meta{
		opaque: c.Opaque, flag: c.Flag, version: c.Version, language: c.Language, serializer: c.Serializer,
	}, true)
	return e.b, err
}

// meta contains the header fields that are set by the connection. They are not written into the Command, so that it can be
// sent on many connections at the same time.
type meta struct {
	opaque, flag, version int32
	language              Language
	serializer            Serializer
}

func (m *meta) isResponse() bool { return m.flag&FlagResponse != 0 }

// encoder appends frames to b. As a header.Writer it appends the extFields of the current frame.
type encoder struct {
	b      []byte
	binary bool
	fields int   // number of fields in the current frame
	err    error // a field cannot be encoded
}

var _ header.Writer = (*encoder)(nil)

// frame appends c. Without withBody, the caller has to write the body after the frame.
func (e *encoder) frame(c *Command, m meta, withBody bool) error {
	start := len(e.b)
	e.binary = m.serializer == Binary && c.Code >= math.MinInt16 && c.Code <= math.MaxInt16
	e.fields, e.err = 0, nil
	e.b = append(e.b, 0, 0, 0, 0, 0, 0, 0, 0)
	if e.binary {
		e.binaryHeader(c, m)
	} else {
		e.jsonHeader(c, m)
	}
	n := len(e.b) - start - prefixBytes
	length := int64(n) + lengthBytes + int64(c.BodyLen())
	if e.err == nil && (n > maxHeaderBytes || length > math.MaxInt32) {
		e.err = fmt.Errorf("%w: header of %d, body of %d bytes", ErrTooLarge, n, c.BodyLen())
	}
	if e.err != nil {
		e.b = e.b[:start]
		return e.err
	}
	word := uint32(n)
	if e.binary {
		word |= uint32(Binary) << 24
	}
	binary.BigEndian.PutUint32(e.b[start:], uint32(length))
	binary.BigEndian.PutUint32(e.b[start+lengthBytes:], word)
	if withBody {
		e.b = append(e.b, c.Body...)
	}
	return nil
}

// fieldsOf appends the extFields of the command.
func (e *encoder) fieldsOf(c *Command) {
	if c.Header != nil {
		c.Header.EncodeFields(e)
	}
	for i := range c.Fields {
		e.rawField(c.Fields[i].Key, c.Fields[i].Value)
	}
}
