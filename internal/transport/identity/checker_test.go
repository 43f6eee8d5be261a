// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package identity

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pipe is a connection in memory that has reached 127.0.0.2.
type pipe struct {
	net.Conn
	closed atomic.Bool
}

func (p *pipe) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2), Port: 1} }
func (p *pipe) Close() error         { p.closed.Store(true); return p.Conn.Close() }

// connect returns a connection to a server that answers the first request with a frame, or not at all.
func connect(t *testing.T, frame []byte) *pipe {
	near, far := net.Pipe()
	t.Cleanup(func() { _ = far.Close() })
	go func() {
		if _, err := far.Read(make([]byte, 1024)); err == nil && frame != nil {
			_, _ = far.Write(frame)
		}
	}()
	return &pipe{Conn: near}
}

func encodedResponse(t testing.TB, code int32, id protocol.ServerIdentity) []byte {
	frame, err := remoting.AppendFrame(nil, &remoting.Command{Code: code, Flag: remoting.FlagResponse, Header: header.Of(&id)})
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

func TestChecker(t *testing.T) {
	t.Parallel()
	const main, replication = "mq-a:9876", "mq-a:10912"
	server := func(id, hosts string, joining bool) []byte {
		return encodedResponse(t, protocol.Success, protocol.ServerIdentity{ID: id, Hosts: hosts, Joining: joining})
	}
	for _, tt := range []struct {
		name, addr string
		answer     []byte
		err        error
		followsDNS bool
	}{
		{"the expected server", main, server("a", "", false), nil, false},
		{"another member", main, server("b", "mq-b", false), ErrWrongServer, false},
		{"a member that does not know its name yet", main, server("b", "", false), ErrWrongServer, false},
		{"a new server with another name", main, server("x", "mq-x", true), ErrWrongServer, false},
		{"a new server without a name", main, server("x", "", true), nil, true},
		{"a replacement with the same name", main, server("x", "other;mq-a", false), nil, true},
		{"an older release", main, encodedResponse(t, protocol.RequestCodeNotSupported, protocol.ServerIdentity{}), nil, true},
		{"a silent server", main, nil, context.DeadlineExceeded, false},
		{"no member is not asked", "other:9876", nil, nil, true},
		{"an IP address is not asked", "127.0.0.2:9876", nil, nil, false},
		{"replication with the expected server", replication, server("a", "mq-a", false), nil, false},
		{"replication with another member", replication, server("b", "mq-b", false), ErrWrongServer, false},
		{"replication beside a silent port", replication, nil, nil, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				c := &Checker{
					Logger:  slog.New(slog.DiscardHandler),
					Members: func() []Member { return []Member{{"b", "mq-b:9876"}, {"a", main}, {"c", "127.0.0.2:9876"}} },
					Lookup: func(context.Context, string) ([]netip.Addr, error) {
						switch time.Since(began) / time.Minute {
						case 0:
							return []netip.Addr{netip.MustParseAddr("127.0.0.2")}, nil
						case 1:
							return nil, errors.New("DNS is down")
						}
						return []netip.Addr{netip.MustParseAddr("127.0.0.3")}, nil
					},
				}
				go func() { _ = c.Run(t.Context()) }()
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				conn := connect(t, tt.answer)
				var err error
				if tt.addr == replication {
					err = c.CheckHost(ctx, conn, tt.addr, func(_ context.Context, addr string) (net.Conn, error) {
						if addr != "127.0.0.2:9876" {
							t.Errorf("%s is asked", addr)
						}
						return connect(t, tt.answer), nil
					})
				} else {
					err = c.Check(ctx, conn, tt.addr)
				}
				if time.Sleep(100 * time.Second); !errors.Is(err, tt.err) || conn.closed.Load() != (err != nil) {
					t.Fatalf("error %v, closed: %t", err, conn.closed.Load())
				}
				if time.Sleep(time.Minute); err == nil && conn.closed.Load() != tt.followsDNS {
					t.Errorf("closed after the name has moved: %t", conn.closed.Load())
				}
			})
		})
	}
}

func FuzzResponse(f *testing.F) {
	f.Add(encodedResponse(f, protocol.Success, protocol.ServerIdentity{ID: "a"}))
	f.Add([]byte("HTTP/1.1 400 Bad Request"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if resp, err := readResponse(bytes.NewReader(b)); err == nil {
			if _, err := Decode(resp); err == nil && resp.Code != protocol.Success {
				t.Errorf("code %d is accepted", resp.Code)
			}
		}
	})
}
