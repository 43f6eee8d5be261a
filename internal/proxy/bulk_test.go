// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// overloadedMaster answers one request a second on its only connection.
type overloadedMaster struct{ free time.Time }

func (m *overloadedMaster) ServeCommand(x *remoting.Exchange) {
	wait := max(time.Until(m.free), 0) + time.Second
	m.free = time.Now().Add(wait)
	reply := x.ReplyTo()
	time.AfterFunc(wait, func() { reply.Send(&remoting.Command{Code: protocol.Success}) })
}

func TestLargeSendsWaitForAnOverloadedMaster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		l := testport.Listen(t)
		server := remoting.NewServer(new(overloadedMaster), remoting.DefaultConfig())
		go func() { _ = server.Serve(l) }()
		defer func() { _ = server.Shutdown(context.Background()) }()
		b := bulk{client: remoting.NewClient(nil, testport.Dialer(t), remoting.DefaultConfig())}
		defer func() { _ = b.client.Close() }()
		body := make([]byte, bulkWindow/8)
		var sending sync.WaitGroup
		for range 12 {
			sending.Go(func() {
				req := &remoting.Command{Code: protocol.SendMessageV2, Body: body}
				if _, err := b.call(t.Context(), remote{addr: l.Addr().String()}, req); err != nil {
					t.Error(err)
				}
			})
		}
		sending.Wait()
	})
}
