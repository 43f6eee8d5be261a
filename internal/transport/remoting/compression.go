// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

// Two servers can agree to compress the bodies of large responses. They use bits of the flag, which signatures do not
// cover and which RocketMQ ignores:
//
//	client ── first request, flagOffer ──────> server
//	client <── flagSide: mode and rack ─────── server   a response that belongs to no request
//	client ── later requests, flagAsk ───────> server   if compression.Side.Toward says so
//	client <── responses, flagCompressed ───── server
//
// The agreement holds for one connection, so a relay passes none of these bits on. The listener of an earlier release
// does pass the offer on. But it drops the answer, so its client never asks.

import (
	"context"
	"net"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/vsync"
)

const (
	flagOffer      = 1 << 19 // the client can unpack responses
	flagEager      = 1 << 20 // comes with flagOffer if the mode of the client is compression.On
	flagAsk        = 1 << 21
	flagSide       = 1 << 22
	flagCompressed = 1 << 23 // the body is its plain size in four bytes, and a frame of package compression

	compressionFlags = flagOffer | flagEager | flagAsk | flagSide | flagCompressed
)

// Compression switches on the compression of responses. All connections of a process can share one value.
type Compression struct {
	Side compression.Side
	// Process identifies the process, which never asks itself to compress. It may be "".
	Process string
	// Permits reports whether the response to a request may be compressed. Only a server needs it. It must not block.
	Permits func(req *Command) bool

	plain, sent atomic.Uint64
}

// AlwaysCompress returns the Compression of a client that asks every server, wherever that is.
func AlwaysCompress() *Compression {
	return &Compression{Side: compression.Side{Mode: compression.On}}
}

// Bytes returns the size of the large bodies for which peers have asked for compression, before and after it.
func (p *Compression) Bytes() (plain, sent uint64) { return p.plain.Load(), p.sent.Load() }

func (p *Compression) count(plain, sent int) {
	p.plain.Add(uint64(plain))
	p.sent.Add(uint64(sent))
}

// dialedKey is the key of the context value in which Compression.Dialer leaves its Compression for Client.connect.
type dialedKey struct{}

// Dialer returns a function like dial. A Client that connects with it behaves as if p were its Config.Compression. So
// a package that takes a dial function needs no further option.
func (p *Compression) Dialer(
	dial func(ctx context.Context, addr string) (net.Conn, error),
) func(ctx context.Context, addr string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		if dialed, ok := ctx.Value(dialedKey{}).(*vsync.Pointer[Compression]); ok {
			dialed.Store(p)
		}
		return dial(ctx, addr)
	}
}

// dialWithConfig opens a socket, and returns the configuration for its connection.
func (c *Client) dialWithConfig(ctx context.Context, addr string) (net.Conn, *Config, error) {
	dialed := new(vsync.Pointer[Compression])
	nc, err := c.dial(context.WithValue(ctx, dialedKey{}, dialed), addr)
	if dialed.Load() == nil {
		return nc, c.cfg, err
	}
	cfg := *c.cfg
	cfg.Compression = dialed.Load()
	return nc, &cfg, err
}

// connCompression is the part of a connection in the agreement.
type connCompression struct {
	next     atomic.Int32 // has the flags for the next request of a dialled connection
	answered bool         // the server has seen the offer; only the reader uses the field
	gauge    compression.Gauge
}

// compresses reports whether connections with this configuration take part in an agreement.
func (c *Config) compresses() bool { return c.Compression != nil && c.Compression.Side.Willing() }

// prepareOffer makes the first request of a dialled connection offer compression.
func (c *Conn) prepareOffer() {
	switch {
	case c.accepted || !c.cfg.compresses():
	case c.cfg.Compression.Side.Mode == compression.On:
		c.compression.next.Store(flagOffer | flagEager)
	default:
		c.compression.next.Store(flagOffer)
	}
}

// takeFlags returns the flags for a request that is about to be sent.
func (s *connCompression) takeFlags() int32 {
	flags := s.next.Load()
	if flags&flagOffer != 0 && !s.next.CompareAndSwap(flags, 0) {
		return 0
	}
	return flags
}

// answerOffer tells the client the side of this server, unless no client could agree with it.
func (c *Conn) answerOffer(req *Command) {
	if !c.accepted || c.compression.answered || !c.cfg.compresses() {
		return
	}
	c.compression.answered = true
	own := c.cfg.Compression
	if own.Side == (compression.Side{Mode: compression.Auto}) && req.Flag&flagEager == 0 {
		return
	}
	var side Command
	side.Fields.Add("mode", string(own.Side.Mode))
	side.Fields.Add("rack", own.Side.Rack)
	side.Fields.Add("process", own.Process)
	m := c.responseMeta(-1, c.responseSerializer(req.Serializer))
	m.flag |= flagSide
	c.requests.Add(1)            // Every response is counted.
	_ = c.write(&side, m, false) // It fails only if the connection is closing.
}

// noteSide handles the answer to the offer.
func (c *Conn) noteSide(resp *Command) {
	own := c.cfg.Compression
	peer := compression.Side{Mode: compression.Mode(resp.Fields.Text("mode")), Rack: resp.Fields.Text("rack")}
	isSelf := own.Process != "" && own.Process == resp.Fields.Text("process")
	if own.Side.Toward(peer) && !isSelf {
		c.compression.next.Store(flagAsk)
	}
}

// mayCompress reports whether the response to a received request may be compressed.
func (c *Conn) mayCompress(req *Command) bool {
	return req.Flag&flagAsk != 0 && c.accepted && c.cfg.compresses() && c.cfg.Compression.Permits(req)
}
