// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestCallerOfForwardedRequest(t *testing.T) {
	t.Parallel()
	k := open(t, one, false)
	gate := router.Gate{Key: k}
	who := func(x *remoting.Exchange) (*remoting.Command, error) {
		c := gate.Caller(x)
		return &remoting.Command{Remark: fmt.Sprint(c.Addr.Addr(), " ", c.HasKey)}, nil
	}
	cfg := remoting.DefaultConfig()
	cfg.TLS = k.ServerConfig()
	s := remoting.NewServer(router.New(router.Config{Gate: gate}, []router.Route{
		{Code: protocol.SendMessage, Access: router.Pub.On(router.Topic), Handle: who},
		{Code: protocol.ControllerJoin, Access: router.Internal.On(router.Cluster), Handle: who},
	}), cfg)
	l := testport.Listen(t)
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	defer func() { _ = s.Close(); <-served }()

	client := router.Caller{Addr: netip.MustParseAddrPort("192.0.2.1:5000")}
	tool := router.Caller{Addr: netip.MustParseAddrPort("192.0.2.2:5000"), HasKey: true}
	for _, row := range []struct {
		name, key string // of the connection
		fields    header.Fields
		want      string
	}{
		{"client", "", nil, "127.0.0.1 false"},
		{"server", one, nil, "127.0.0.1 true"},
		{"server for a client", one, client.Carry(nil), "192.0.2.1 false"},
		{"server for a tool with the key", one, tool.Carry(nil), "192.0.2.2 true"},
		{"server for a client that names another caller", one, client.Carry(tool.Carry(nil)), "192.0.2.1 false"},
		{"client that names another caller", "", tool.Carry(nil), "127.0.0.1 false"},
	} {
		t.Run(row.name, func(t *testing.T) {
			c := remoting.NewClient(nil, open(t, row.key, false).Dial, remoting.DefaultConfig())
			defer func() { _ = c.Close() }()
			call := func(code int32) *remoting.Command {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				resp, err := c.Call(ctx, l.Addr().String(), &remoting.Command{Code: code, Fields: row.fields})
				if err != nil {
					t.Fatal(err)
				}
				return resp
			}
			if got := call(protocol.SendMessage).Remark; got != row.want {
				t.Errorf("caller %q, want %q", got, row.want)
			}
			if resp := call(protocol.ControllerJoin); (resp.Code == protocol.NoPermission) != strings.HasSuffix(row.want, "false") {
				t.Errorf("request that needs the key: %d %s", resp.Code, resp.Remark)
			}
		})
	}
}

// A replica of an earlier release has the key, and forwards the fields that a client has sent.
func TestForwardedRequestOfAnEarlierReplica(t *testing.T) {
	t.Parallel()
	k := open(t, one, false)
	gate := router.Gate{Key: k}
	cfg := remoting.DefaultConfig()
	cfg.TLS = k.ServerConfig()
	s := remoting.NewServer(router.New(router.Config{Gate: gate}, []router.Route{
		{Code: protocol.SendMessage, Access: router.Pub.On(router.Topic), Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
			c := gate.Caller(x)
			return &remoting.Command{Remark: fmt.Sprintf("%s key=%v user=%s relayed=%v", c.Addr.Addr(), c.HasKey, c.User, c.Relayed)}, nil
		}},
	}), cfg)
	l := testport.Listen(t)
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	defer func() { _ = s.Close(); <-served }()
	c := remoting.NewClient(nil, k.Dial, remoting.DefaultConfig())
	defer func() { _ = c.Close() }()

	claimed := router.Caller{Addr: netip.MustParseAddrPort("192.0.2.2:5000"), HasKey: true, User: "admin"}
	current := &remoting.Command{}
	claimed.CarryIn(current)
	for req, want := range map[*remoting.Command]string{
		{}:                           "127.0.0.1 key=false user= relayed=true",
		{Fields: claimed.Carry(nil)}: "127.0.0.1 key=false user= relayed=true",
		current:                      "192.0.2.2 key=true user=admin relayed=false",
	} {
		req.Code, req.Remark = protocol.SendMessage, router.ForwardedMark
		if resp, err := c.Call(t.Context(), l.Addr().String(), req); err != nil || resp.Remark != want {
			t.Errorf("%v, %v; want %q", resp, err, want)
		}
	}
}
