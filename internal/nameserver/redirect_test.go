// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestRedirect(t *testing.T) {
	t.Parallel()
	old, mirror := start(t, nil), start(t, nil)
	p := old.dial()
	to := func(addr string, complete bool) []byte {
		return fmt.Appendf(nil, `{"to":{"nameServers":[%q]},"complete":%t}`, addr, complete)
	}
	expect := func(resp *remoting.Command, want string) {
		t.Helper()
		if got := resp.Remark + string(resp.Body); !strings.Contains(got, want) {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
	expect(p.call(protocol.SetRedirect, []byte("{")), "not a redirect")
	expect(p.call(protocol.SetRedirect, to("no-port", false)), "HOST:PORT")
	expect(p.call(protocol.SetRedirect, to(mirror.addr, false)), "no routes from the mirror")
	mirror.dial().register(protocol.RegisterBrokerRequest{BrokerAddr: "new:1"}, 1, "T", protocol.TopicSelfTest)
	p.must(protocol.SetRedirect, to(mirror.addr, false))
	expect(p.call(protocol.SetRedirect, to(old.addr, false)), "another mirror")

	old.stop()
	old = start(t, func(c *Config) { c.Files = old.Config().Load().Files })
	p = old.dial()
	p.register(protocol.RegisterBrokerRequest{BrokerAddr: "old:1"}, 2, "T", protocol.TopicSelfTest)
	expect(p.call(protocol.GetRouteInfoByTopic, nil, "topic", "T"), `{"0":"new:1"}`)
	wire := remoting.DefaultConfig()
	wire.Version = protocol.V3_4_9
	oldClient := remoting.NewClient(nil, nil, wire)
	defer func() { _ = oldClient.Close() }()
	conn, err := oldClient.Conn(t.Context(), old.addr)
	if err != nil {
		t.Fatal(err)
	}
	expect((&peer{t, conn}).call(protocol.GetRouteInfoByTopic, nil, "topic", "T"), `{0:"new:1"}`)
	expect(p.call(protocol.GetBrokerClusterInfo, nil), "old:1")
	p.must(protocol.SetRedirect, to(mirror.addr, true))
	expect(p.call(protocol.GetBrokerClusterInfo, nil), "new:1")
	expect(p.call(protocol.GetBrokerClusterInfo, nil, protocol.OwnBrokersField, "true"), "old:1")
	p.must(protocol.SetRedirect, []byte("{}"))
	expect(p.call(protocol.GetRouteInfoByTopic, nil, "topic", "T"), "old:1")
}
