// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/header"
)

// codeSecret is the only request whose response the servers of these tests must not compress.
const codeSecret = 7

func compressionOf(mode compression.Mode, rack string) *Compression {
	return &Compression{
		Side:    compression.Side{Mode: mode, Rack: rack},
		Permits: func(req *Command) bool { return req.Code != codeSecret },
	}
}

func with(p *Compression) func(*Config) { return func(c *Config) { c.Compression = p } }

func repetitive(size int) []byte { return bytes.Repeat([]byte("an order"), size/8) }

func random(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.Read(b)
	return b
}

// echoed sends a body to a server that returns it, and returns the number of bytes that have arrived for it.
func echoed(t *testing.T, c *Conn, code int32, body []byte) int {
	t.Helper()
	before := c.Received()
	resp, err := c.Call(t.Context(), &Command{Code: code, Body: body})
	if err != nil || !bytes.Equal(resp.Body, body) || resp.Flag != FlagResponse {
		t.Fatalf("got %.100v and %v for %d bytes", resp, err, len(body))
	}
	return int(c.Received() - before)
}

// agreed returns a connection that has asked a server to compress.
func agreed(t *testing.T, addr string) *Conn {
	t.Helper()
	c := connect(t, addr, nil, with(AlwaysCompress()))
	if _, err := c.Call(t.Context(), &Command{Code: codeSecret, Body: sizeBody(1)}); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestWhoGetsCompressedResponses(t *testing.T) {
	t.Parallel()
	const auto, on, off = compression.Auto, compression.On, compression.Off
	self := compressionOf(on, "")
	self.Process = "p"
	for name, row := range map[string]struct {
		client, server       *Compression
		answered, compressed bool
	}{
		"different racks":     {compressionOf(auto, "a"), compressionOf(auto, "b"), true, true},
		"one rack":            {compressionOf(auto, "a"), compressionOf(auto, "a"), true, false},
		"no racks":            {compressionOf(auto, ""), compressionOf(auto, ""), false, false},
		"on at the client":    {AlwaysCompress(), compressionOf(auto, ""), true, true},
		"on at the server":    {compressionOf(auto, ""), compressionOf(on, ""), true, true},
		"off at the client":   {compressionOf(off, "a"), compressionOf(on, "b"), false, false},
		"off at the server":   {AlwaysCompress(), compressionOf(off, "b"), false, false},
		"an ordinary client":  {nil, compressionOf(on, "b"), false, false},
		"an earlier release":  {AlwaysCompress(), nil, false, false},
		"the process, itself": {self, self, true, false},
	} {
		addr, _ := serve(t, handlerFunc(echo), with(row.server))
		c := connect(t, addr, nil, with(row.client))
		first := echoed(t, c, 1, nil)
		if answered := first > echoed(t, c, 1, nil); answered != row.answered {
			t.Errorf("%s: the offer was answered: %t", name, answered)
		}
		if got := echoed(t, c, 1, repetitive(100_000)); (got < 1000) != row.compressed {
			t.Errorf("%s: %d bytes have arrived", name, got)
		}
		if got := echoed(t, c, codeSecret, repetitive(100_000)); got < 100_000 {
			t.Errorf("%s: a secret has arrived in %d bytes", name, got)
		}
	}
}

func TestCompressedResponseKeepsItsHeader(t *testing.T) {
	t.Parallel()
	body := repetitive(8000)
	addr, _ := serve(t, handlerFunc(func(x *Exchange) {
		resp := &Command{Code: 5, Remark: "found", Body: bytes.Clone(body), Header: header.Of(&struct {
			Next int64 `header:"next"`
		}{9})}
		resp.Fields.Add("more", "yes")
		x.ReplyTo().Queue(resp)
		clear(resp.Body) // The response belongs to the handler again.
		clear(resp.Fields[0].Value)
	}), with(compressionOf(compression.Auto, "")))
	conns := NewClient(nil, AlwaysCompress().Dialer((&Config{}).dial), DefaultConfig())
	defer func() { _ = conns.Close() }()
	for _, buffer := range [][]byte{nil, nil, make([]byte, 0, 9000)} {
		resp, err := conns.Call(t.Context(), addr, &Command{ResponseBuffer: buffer})
		if err != nil {
			t.Fatal(err)
		}
		if resp.Code != 5 || resp.Remark != "found" || resp.Fields.Text("next") != "9" || resp.Fields.Text("more") != "yes" {
			t.Errorf("got %.200v", resp)
		}
		if !bytes.Equal(resp.Body, body) || (buffer != nil && !bytes.Contains(buffer[:cap(buffer)], body)) {
			t.Error("the body has changed, or is not in the buffer")
		}
	}
	if got := conns.Current(addr).Received(); got > 10_000 {
		t.Errorf("%d bytes have arrived, but only the first response is plain", got)
	}
}

func TestCompressionPausesWhileItSavesNothing(t *testing.T) {
	t.Parallel()
	server := compressionOf(compression.Auto, "")
	addr, _ := serve(t, handlerFunc(echo), with(server))
	c := agreed(t, addr)
	echoed(t, c, 1, random(300_000))
	if got := echoed(t, c, 1, repetitive(1<<20)); got < 1<<20 {
		t.Errorf("%d bytes have arrived during the pause", got)
	}
	if got := echoed(t, c, 1, repetitive(1<<20)); got > 1000 {
		t.Errorf("%d bytes have arrived after the pause", got)
	}
	plain, sent := server.Bytes()
	if saved := plain - sent; plain != 300_000+2<<20 || saved < 1<<20-1000 || saved > 1<<20 {
		t.Errorf("counted %d plain and %d sent bytes", plain, sent)
	}
}

// textFile is a FileBody that the kernel cannot send.
type textFile []byte

func (f textFile) Len() int           { return len(f) }
func (f textFile) SendTo(uintptr) int { return 0 }

func (f textFile) ReadEnd(b []byte) error {
	copy(b, f[len(f)-len(b):])
	return nil
}

func TestFileIsCompressedWhileThereIsMemory(t *testing.T) {
	t.Parallel()
	memory, body := budget.WithCapacity(16<<20), repetitive(40_000)
	fromFile := handlerFunc(func(x *Exchange) { x.ReplyTo().Send(&Command{File: textFile(x.Request.Body)}) })
	addr, _ := serve(t, fromFile, func(c *Config) {
		c.Memory = memory
		c.Compression = compressionOf(compression.Auto, "")
	})
	c := agreed(t, addr)
	if got := echoed(t, c, 1, body); got > 1000 {
		t.Errorf("%d bytes have arrived", got)
	}
	testrun.Eventually(t, "all memory is back", func() bool { return memory.Snapshot().Used == 0 })
	exhaust(t, memory)
	if got := echoed(t, c, 1, body); got < len(body) {
		t.Errorf("without memory, %d bytes have arrived", got)
	}
}

// serveRelay starts a server that relays the requests of one client to addr.
func serveRelay(t *testing.T, addr string, memory *budget.Budget) string {
	relays := NewClient(nil, nil, Config{Compression: AlwaysCompress()})
	t.Cleanup(func() { _ = relays.Close() })
	var relay *Conn
	front, _ := serve(t, handlerFunc(func(x *Exchange) {
		if relay == nil {
			nc, err := net.Dial("tcp", addr)
			if err == nil {
				relay, err = relays.Relay(nc, x.Conn, nil, func() {})
			}
			if err != nil {
				t.Error(err)
				return
			}
		}
		reply := x.ReplyTo()
		relay.Queue(&x.Request, patience, func(resp *Command, err error) {
			if err == nil {
				reply.Queue(resp)
			}
		})
		relay.Flush()
	}), func(c *Config) { c.Memory = memory })
	return front
}

func TestRelayWaitsForTheMemoryOfThePlainBody(t *testing.T) {
	t.Parallel()
	for name, body := range map[string][]byte{
		"small frame": repetitive(2 << 20),
		"large frame": slices.Concat(random(400_000), repetitive(2<<20)),
	} {
		server, memory := compressionOf(compression.Auto, ""), budget.WithCapacity(16<<20)
		addr, _ := serve(t, handlerFunc(func(x *Exchange) {
			x.ReplyTo().Send(&Command{Body: body[:int(x.Request.Code)*len(body)]})
		}), with(server))
		p := dial(t, serveRelay(t, addr, memory))
		p.send(request(t, 0, 1, Binary, ""))
		p.read()
		others := exhaust(t, memory)
		others.Release(1 << 20) // That is enough for the compressed frame.
		p.send(request(t, 1, 2, Binary, ""))
		testrun.Eventually(t, name+" waits", func() bool { return memory.Snapshot().Waiting == 1 })
		others.Close()
		if got := p.read(); !bytes.Equal(got.Body, body) || got.Flag != FlagResponse {
			t.Errorf("%s: the client has got %d bytes with flag %#x", name, len(got.Body), got.Flag)
		}
		if _, sent := server.Bytes(); sent == 0 || sent > 500_000 {
			t.Errorf("%s: the relay has got %d bytes", name, sent)
		}
		_ = p.Close()
		testrun.Eventually(t, "all memory is back", func() bool { return memory.Snapshot().Used == 0 })
	}
}

// All responses fit into one read, but together they exceed what may wait for a client.
func TestRelayUnpacksNoFasterThanItsClientReads(t *testing.T) {
	t.Parallel()
	const count, size = 100, 1 << 20
	server, body := compressionOf(compression.Auto, ""), repetitive(size)
	addr, _ := serve(t, handlerFunc(func(x *Exchange) {
		x.ReplyTo().Send(&Command{Body: body[:x.Request.Code*size]})
	}), func(c *Config) {
		c.Compression = server
		c.Memory = budget.WithCapacity(1 << 30)
	})
	p := dial(t, serveRelay(t, addr, budget.WithCapacity(1<<30)))
	p.send(request(t, 0, 0, Binary, ""))
	p.read()
	p.send(bytes.Repeat(request(t, 1, 1, Binary, ""), count))
	testrun.Eventually(t, "the server has answered", func() bool {
		plain, _ := server.Bytes()
		return plain == count*size
	})
	for range count {
		if got := p.read(); !bytes.Equal(got.Body, body) {
			t.Fatalf("got %d bytes", len(got.Body))
		}
	}
}

func packedBody(statedSize int, content []byte) []byte {
	body, _ := compression.Append(binary.BigEndian.AppendUint32(nil, uint32(statedSize)), content)
	return body
}

func TestInvalidCompressedBodyClosesTheConnection(t *testing.T) {
	t.Parallel()
	const limit = 1 << 20
	for name, body := range map[string][]byte{
		"beyond the limit": packedBody(limit+8, repetitive(limit+8)),
		"understated":      packedBody(4000, repetitive(limit+8)),
		"overstated":       packedBody(8001, repetitive(8000)),
		"cut":              packedBody(8000, repetitive(8000))[:20],
		"no size":          {1},
	} {
		addr, _ := serve(t, handlerFunc(func(x *Exchange) {
			m := x.Conn.responseMeta(x.Request.Opaque, Binary)
			if x.Request.Code != codeSecret {
				m.flag |= flagCompressed
			}
			x.Conn.respond(&Command{Body: body}, m, true)
		}), with(compressionOf(compression.On, "")))
		for _, withCallback := range []bool{false, true} {
			c := connect(t, addr, nil, func(c *Config) {
				c.Compression = AlwaysCompress()
				c.MaxFrameBytes = limit
			})
			if _, err := c.Call(t.Context(), &Command{Code: codeSecret}); err != nil {
				t.Fatal(err)
			}
			failed := make(chan error, 1)
			if withCallback {
				c.Go(&Command{}, time.Minute, func(_ *Command, err error) { failed <- err })
			} else {
				_, err := c.Call(t.Context(), &Command{})
				failed <- err
			}
			err := <-failed
			if _, isBad := errors.AsType[*FrameError](err); !isBad || !errors.Is(err, ErrClosed) || !c.Closed() {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func FuzzUnpackBody(f *testing.F) {
	f.Add(packedBody(3000, repetitive(3000)), uint16(3000))
	f.Add(packedBody(300, slices.Concat(random(100), repetitive(200))), uint16(299))
	f.Fuzz(func(t *testing.T, body []byte, limit uint16) {
		plain, err := unpackBody(body, int(limit))
		if err == nil && (len(plain) > int(limit) || len(plain) != int(binary.BigEndian.Uint32(body))) {
			t.Errorf("got %d bytes with a limit of %d", len(plain), limit)
		}
		if _, isBad := errors.AsType[*FrameError](err); err != nil && !isBad {
			t.Errorf("the error is no FrameError: %v", err)
		}
	})
}
