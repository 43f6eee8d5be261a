// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// slowConn receives a number of bytes per second, and nothing after a limit.
type slowConn struct {
	net.Conn
	rate, limit int
	closed      chan struct{}
	close       sync.Once
}

func (c *slowConn) Read(b []byte) (int, error) {
	if c.limit == 0 {
		<-c.closed
		return 0, net.ErrClosed
	}
	n, err := c.Conn.Read(b[:min(len(b), c.rate/10, c.limit)])
	c.limit -= n
	time.Sleep(time.Duration(n) * time.Second / time.Duration(c.rate)) // on the clock of synctest
	return n, err
}

func (c *slowConn) Close() error {
	c.close.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// slowClient returns a client with a slowConn to a server. The code of a request is the size of its response; a negative one is not answered.
func slowClient(t *testing.T, rate, limit int) *Client {
	near, far := net.Pipe()
	cfg := DefaultConfig().withDefaults()
	ended := make(chan struct{})
	server := startConn(far, handlerFunc(func(x *Exchange) {
		if size := x.Request.Code; size >= 0 {
			x.ReplyTo().Send(&Command{Body: make([]byte, size)})
		}
	}), cfg, newWatchdog(cfg), false, func() { close(ended) })
	c := NewClient(nil, func(context.Context, string) (net.Conn, error) {
		return &slowConn{Conn: near, rate: rate, limit: limit, closed: make(chan struct{})}, nil
	}, DefaultConfig())
	t.Cleanup(func() {
		_ = c.Close()
		_ = server.Close()
		<-ended
	})
	return c
}

func TestDownload(t *testing.T) {
	t.Parallel()
	const size = 300_000
	for _, tt := range []struct {
		name        string
		rate, limit int
		want        error
	}{
		{"takes 30 times the timeout", 10_000, 2 * size, nil},
		{"stops in the middle", 10_000, size / 2, ErrTimeout},
		{"nothing arrives", 10_000, 0, ErrTimeout},
		{"only a few bytes arrive", 100, 2 * size, ErrTimeout},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				resp, err := slowClient(t, tt.rate, tt.limit).Download(t.Context(), "server", &Command{Code: size}, time.Second)
				if !errors.Is(err, tt.want) || err == nil && len(resp.Body) != size {
					t.Errorf("got error %v, want %v", err, tt.want)
				}
			})
		})
	}
}

func TestDownloadBehindLargeResponse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := slowClient(t, 10_000, 1<<30)
		var calls sync.WaitGroup
		defer calls.Wait()
		for _, size := range []int32{300_000, 0} {
			calls.Go(func() {
				if _, err := c.Download(t.Context(), "server", &Command{Code: size}, time.Second); err != nil {
					t.Errorf("response of %d bytes: %v", size, err)
				}
			})
			synctest.Wait()
		}
	})
}

func TestDownloadEndsWhileOthersAreAnswered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := slowClient(t, 1<<20, 1<<30)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		var others sync.WaitGroup
		defer others.Wait()
		defer cancel()
		others.Go(func() {
			for ctx.Err() == nil {
				_, _ = c.Call(ctx, "server", &Command{Code: 1000})
			}
		})
		if _, err := c.Download(ctx, "server", &Command{Code: -1}, time.Second); !errors.Is(err, ErrTimeout) {
			t.Errorf("got error %v, want %v", err, ErrTimeout)
		}
	})
}
