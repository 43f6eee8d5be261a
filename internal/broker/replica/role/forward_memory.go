// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// forwardedReadBytes is reserved first for a response with messages, whose size only the master knows. It is the usual limit of one read.
const forwardedReadBytes = 256 << 10

// The names of protocol.PopHeader.MaxBytes and protocol.PopResponse.NeedBytes.
const (
	maxBytesField  = "maxBytes"
	needBytesField = "needBytes"
)

func returnsMessages(code int32) bool {
	return code == protocol.PopMessage || code == protocol.PopLiteMessage || code == protocol.PeekMessage
}

// forwardedRead is the memory for the messages in the response to a forwarded request. The master leases no more than is reserved here. If the
// next message is larger, the master responds with its size, and the request is repeated with that much memory.
type forwardedRead struct {
	memory   budget.Reservation
	deadline time.Time // of waits for memory; the master needs the rest of forwardTimeout
	most     int       // bytes that the client accepts
	tell     bool      // the request may get a field with the limit
}

// newForwardedRead returns a forwardedRead without memory. vouched means that the master does not check the signature of the client, which
// covers all fields.
func newForwardedRead(x *remoting.Exchange, vouched bool) *forwardedRead {
	r := &forwardedRead{
		memory: x.Conn.Account().Reservation(), deadline: time.Now().Add(remoting.MemoryWait), most: math.MaxInt32, tell: mayChangeFields(x, vouched),
	}
	if own, err := strconv.ParseInt(x.Request.Fields.Text(maxBytesField), 10, 32); err == nil && own > 0 {
		r.most = int(own)
	}
	return r
}

// reserve waits for a number of bytes, and limits req to them. It reports whether there was room.
func (r *forwardedRead) reserve(ctx context.Context, req *remoting.Command, bytes int) bool {
	ctx, cancel := context.WithDeadline(ctx, r.deadline)
	defer cancel()
	bytes = min(bytes, r.most)
	if r.memory.GrowOrWait(ctx, bytes-r.memory.Used()) != nil {
		return false
	}
	if r.tell {
		setField(req, maxBytesField, strconv.Itoa(bytes))
	}
	return true
}

// needed returns the bytes with which the request should be repeated after a response, or 0. r and resp may be nil.
func (r *forwardedRead) needed(resp *remoting.Command) int {
	if r == nil || resp == nil {
		return 0
	}
	if n, err := strconv.Atoi(resp.Fields.Text(needBytesField)); err == nil && n > r.memory.Used() && n <= r.most {
		return n
	}
	return 0
}

// mayChangeFields reports whether the master accepts a forwarded request whose fields differ from those of x. See
// newForwardedRead for vouched.
func mayChangeFields(x *remoting.Exchange, vouched bool) bool {
	_, signed := x.Request.Fields.Get(protocol.FieldSignature)
	return vouched || !signed
}

// setField adds or replaces a field of req. It does not modify the old slice of fields.
func setField(req *remoting.Command, key, value string) {
	req.Fields = slices.DeleteFunc(slices.Clone(req.Fields), func(f header.Field) bool { return string(f.Key) == key })
	req.Fields.Add(key, value)
}
