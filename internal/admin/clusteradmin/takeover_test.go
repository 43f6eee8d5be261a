// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// promotableSlave answers as a slave that becomes the master when its brokerRole is changed.
type promotableSlave struct{ promoted atomic.Bool }

func (s *promotableSlave) ServeCommand(x *remoting.Exchange) {
	var body []byte
	switch x.Request.Code {
	case protocol.GetBrokerConfig:
		body = []byte("brokerRole=SLAVE\n")
		if s.promoted.Load() {
			body = []byte("brokerRole=ASYNC_MASTER\n")
		}
	case protocol.UpdateBrokerConfig:
		s.promoted.Store(strings.Contains(string(x.Request.Body), "brokerRole=ASYNC_MASTER"))
	case protocol.GetBrokerRuntimeInfo:
		body = fmt.Appendf(nil, `{"table":{"brokerActive":"%t"}}`, s.promoted.Load())
	}
	x.ReplyTo().Send(&remoting.Command{Body: body})
}

func TestInterruptAfterStopWritesStillPromotesTheSlave(t *testing.T) {
	t.Parallel()
	l := testport.Listen(t)
	slave := new(promotableSlave)
	server := remoting.NewServer(slave, remoting.DefaultConfig())
	go func() { _ = server.Serve(l) }()
	defer func() { _ = server.Shutdown(context.Background()) }()
	a, err := admin.New(admin.Config{NameServers: []string{l.Addr().String()}, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()

	takeover := &Takeover{admin: a, New: admin.Node{Broker: admin.Broker{Name: "a", Addr: l.Addr().String()}}}
	interrupted, interrupt := context.WithCancel(t.Context())
	interrupt()
	if err := takeover.Finish(interrupted); err != nil || !slave.promoted.Load() {
		t.Errorf("promoted: %t, error: %v", slave.promoted.Load(), err)
	}
}
