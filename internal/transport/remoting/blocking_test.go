// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"
)

// An application sets socket options in its own dial function with net.TCPConn.File and os.File.Fd, which makes the socket blocking.
func TestDialFunctionUsesFd(t *testing.T) {
	t.Parallel()
	addr, _ := serve(t, handlerFunc(func(x *Exchange) {
		if x.Request.Code == 0 {
			echo(x)
		}
	}), nil)
	cl := NewClient(nil, func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		f, err := nc.(*net.TCPConn).File()
		if err != nil {
			return nil, err
		}
		_ = f.Fd()
		return nc, f.Close()
	}, Config{callGap: time.Hour})
	defer func() { _ = cl.Close() }()
	c, err := cl.Conn(bounded(t), addr)
	if err != nil {
		t.Fatal(err)
	}
	pauseReader(t, c)
	for range 10 {
		if _, err := c.Call(bounded(t), &Command{}); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
	defer cancel()
	if _, err := c.Call(ctx, &Command{Code: 1}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("without a response: got %v", err)
	}
}
