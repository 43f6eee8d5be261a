// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"context"
	"net"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A PROXY header is accepted from configured load balancers only.
func TestProxyHeader(t *testing.T) {
	t.Parallel()
	for _, trusted := range []bool{false, true} {
		r := start(t, func(c *Config) {
			if trusted {
				c.Listen.ProxyProtocol = []string{"127.0.0.1"}
			}
		})
		nc, err := net.Dial("tcp", r.addr)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := nc.Write([]byte("PROXY TCP4 192.0.2.1 192.0.2.2 4711 9876\r\n")); err != nil {
			t.Fatal(err)
		}
		c := remoting.NewConn(nc, nil, remoting.DefaultConfig())
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		_, err = c.Call(ctx, &remoting.Command{Code: protocol.GetNameServerConfig})
		cancel()
		if (err == nil) != trusted {
			t.Errorf("trusted %t: %v", trusted, err)
		}
		_ = c.Close()
		<-c.Done()
	}
}
