// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Everybody can send queries, so they must not occupy the goroutine that handles messages of raft. They are answered while it is busy.
func TestQueriesDoNotUseConsensus(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	c, err := New(Config{Dir: t.TempDir(), Join: []string{addr}, Addr: addr, Cluster: "C", Group: "broker-a"})
	if err != nil {
		t.Fatal(err)
	}
	s := NewServer(c)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var running sync.WaitGroup
	running.Go(func() { _ = s.Serve(l) })
	running.Go(func() { _ = s.Run(ctx) })
	client := remoting.NewClient(nil, nil, remoting.DefaultConfig())
	defer running.Wait()
	defer cancel()
	defer s.Shutdown(ctx)
	defer client.Close()
	for len(c.Unready()) > 0 && ctx.Err() == nil {
		time.Sleep(time.Millisecond)
	}

	busy := make(chan struct{})
	defer close(busy)
	c.consensus.call(func() { <-busy })
	for _, tt := range []struct {
		name string
		req  *remoting.Command
		code int32
	}{
		{"a group", &remoting.Command{Code: protocol.ControllerGetReplicaInfo, Header: header.Of(&protocol.ReplicaInfoRequest{BrokerName: "none"})}, protocol.ControllerBrokerMetadataNotExist},
		{"groups", &remoting.Command{Code: protocol.ControllerGetSyncStateData, Body: []byte(`["none","none"]`)}, protocol.Success},
		{"a long list", &remoting.Command{Code: protocol.ControllerGetSyncStateData, Body: []byte(`["` + strings.Repeat(`none","`, maxRequest/7) + `"]`)}, protocol.ControllerInvalidRequest},
	} {
		resp, err := client.Call(ctx, addr, tt.req)
		if err != nil || resp.Code != tt.code {
			t.Errorf("%s: %+v, %v", tt.name, resp, err)
		}
	}
}
