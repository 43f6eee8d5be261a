// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// exhaust uses up the capacity of a budget until the returned account is closed.
func exhaust(t *testing.T, b *budget.Budget) *budget.Account {
	a := b.Open(budget.Peer{})
	t.Cleanup(a.Close)
	a.Charge(int(b.Capacity()))
	return a
}

// Clients that do not read, or that send only a part of a request, are closed when others need the memory.
func TestStalledPeersAreClosed(t *testing.T) {
	t.Parallel()
	part := request(t, 1, 1, Binary, strings.Repeat("x", 12<<20))[:1<<20]
	for name, send := range map[string][]byte{"unread response": request(t, 12, 1, Binary, ""), "incomplete request": part} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			memory, closed := budget.WithCapacity(12<<20), make(chan error, 2)
			large := handlerFunc(func(x *Exchange) { x.ReplyTo().Send(&Command{Body: make([]byte, x.Request.Code<<20)}) })
			addr, _ := serve(t, large, func(c *Config) {
				c.Memory, c.ConnClosed = memory, func(_ *Conn, err error) { closed <- err }
			})
			reader, stalled := dial(t, addr), dial(t, addr)
			stalled.send(send)
			testrun.Eventually(t, "the memory is counted", func() bool { return memory.Snapshot().Used > 7<<20 })
			other := memory.Open(budget.Peer{}).Reservation()
			other.Grow(6 << 20)
			other.Notify(func() {})
			select {
			case err := <-closed:
				if !errors.Is(err, budget.ErrStalled) {
					t.Errorf("closed because of %v", err)
				}
			case <-time.After(patience):
				t.Fatal("still open")
			}
			other.Release()
			if _, err := io.Copy(io.Discard, stalled.Conn); name == "unread response" && runtime.GOOS == "linux" && !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the closed socket has kept its bytes: %v", err)
			}
			reader.send(request(t, 1, 2, Binary, ""))
			if got := reader.read(); len(got.Body) != 1<<20 {
				t.Errorf("%d bytes", len(got.Body))
			}
			testrun.Eventually(t, "all memory is back", func() bool { return memory.Snapshot().Used == 0 })
		})
	}
}

func TestPeerThatStopsReadingHoldsOnlyTheRest(t *testing.T) {
	t.Parallel()
	body := make([]byte, 15<<20)
	for i := range body {
		body[i] = byte(i % 251)
	}
	memory := budget.WithCapacity(64 << 20)
	large := handlerFunc(func(x *Exchange) { x.ReplyTo().Send(&Command{Body: body}) })
	addr, _ := serve(t, large, func(c *Config) { c.Memory = memory })
	p := dial(t, addr)
	if err := p.Conn.(*net.TCPConn).SetReadBuffer(256 << 10); err != nil {
		t.Fatal(err)
	}
	p.send(request(t, 1, 1, Binary, ""))
	frame := make([]byte, 9<<20)
	if _, err := io.ReadFull(p.Conn, frame); err != nil {
		t.Fatal(err)
	}
	testrun.Eventually(t, "the written part is freed", func() bool { return memory.Snapshot().Used < 11<<20 })

	rest := make([]byte, 4+int(binary.BigEndian.Uint32(frame))-len(frame))
	if _, err := io.ReadFull(p.Conn, rest); err != nil {
		t.Fatal(err)
	}
	if !bytes.HasSuffix(append(frame, rest...), body) {
		t.Error("the response has changed")
	}
}

// controlEcho lets code 2 use the reserve.
type controlEcho struct{ handlerFunc }

func (controlEcho) IsControl(code int32) bool { return code == 2 }

func TestRequestsWithoutMemory(t *testing.T) {
	t.Parallel()
	memory, body := budget.WithCapacity(16<<20), strings.Repeat("x", 300<<10)
	addr, _ := serve(t, controlEcho{echo}, func(c *Config) { c.Memory = memory })
	others, p := exhaust(t, memory), dial(t, addr)
	p.send(append(request(t, 1, 1, JSON, body), request(t, 1, 2, JSON, "small")...))
	if got := p.read(); got.Opaque != 1 || got.Code != codeSystemBusy || !strings.Contains(got.Remark, "--memory") {
		t.Errorf("a large request got code %d: %s", got.Code, got.Remark)
	}
	if got := p.read(); string(got.Body) != "small" {
		t.Errorf("the next request got code %d: %s", got.Code, got.Remark)
	}
	p.send(request(t, 2, 3, JSON, body))
	if got := p.read(); string(got.Body) != body {
		t.Errorf("a control request got code %d: %s", got.Code, got.Remark)
	}

	oneway, err := AppendFrame(nil, &Command{Code: 1, Flag: FlagOneway, Body: []byte(body)})
	if err != nil {
		t.Fatal(err)
	}
	both := append(oneway, request(t, 1, 4, JSON, body)...)
	go func() { _, _ = p.Write(both) }()
	testrun.Eventually(t, "the oneway request waits", func() bool { return memory.Snapshot().Waiting == 1 })
	others.Close()
	if got := p.read(); string(got.Body) != body {
		t.Errorf("with memory, a large request got code %d: %s", got.Code, got.Remark)
	}
	testrun.Eventually(t, "all memory is back", func() bool { return memory.Snapshot().Used == 0 })
}
