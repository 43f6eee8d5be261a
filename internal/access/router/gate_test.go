// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"crypto/x509"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// declared is New for routes whose access does not matter.
func declared(cfg Config, routes []Route) *Router {
	for i := range routes {
		if routes[i].Access == (Access{}) {
			routes[i].Access = Open.On(Cluster)
		}
	}
	return New(cfg, routes)
}

// requiredKey is a cluster key that no connection has.
type requiredKey struct{}

func (requiredKey) In([]*x509.Certificate) bool { return false }

func (requiredKey) Retired([]*x509.Certificate) bool { return false }
func (requiredKey) Missing(netip.AddrPort, string) error {
	return &protocol.Error{Code: protocol.NoPermission, Remark: "needs the key"}
}

func TestRouteWithoutDeclarationFailsAtStart(t *testing.T) {
	t.Parallel()
	for name, access := range map[string]Access{
		"nothing": {}, "no resource": {Action: Get}, "no action": {Resource: Topic}, "only the master": {ServedBy: Master},
	} {
		t.Run(name, func(t *testing.T) {
			if err := (Gate{}).Check(Caller{HasKey: true}, access, "X"); err == nil {
				t.Error("the gate lets the request pass")
			}
			defer func() {
				if p := fmt.Sprint(recover()); !strings.Contains(p, `"forgotten" for code 7`) {
					t.Errorf("panic: %s", p)
				}
			}()
			New(Config{}, []Route{{Code: 7, Name: "forgotten", Access: access, Handle: fixed(0, "")}})
		})
	}
}

// Not parallel: AllocsPerRun counts the allocations of all goroutines.
func TestCheckNeedsNoConnectionAndNoMemory(t *testing.T) {
	g := Gate{Key: requiredKey{}}
	client := Caller{Addr: netip.MustParseAddrPort("192.0.2.1:5000")}
	if err := g.Check(client, Internal.On(Cluster), "X"); err == nil {
		t.Error("a client without the key may do what only servers may")
	}
	if n := testing.AllocsPerRun(100, func() {
		if g.Check(client, Pub.On(Topic).AtMaster(), "X") != nil || g.Check(Caller{HasKey: true}, Internal.On(Cluster), "X") != nil {
			t.Error("refused")
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// replica answers requests for the master with what they need.
type replica struct{}

func (replica) Wrap(by ServedBy, _, _ HandlerFunc) HandlerFunc {
	return fixed(0, fmt.Sprint("forwarded ", by))
}

func TestOnlyRequestsForTheMasterAreForwarded(t *testing.T) {
	t.Parallel()
	here := fixed(0, "here")
	a := serve(t, New(Config{Gate: Gate{Key: requiredKey{}}, Forwarder: replica{}}, []Route{
		{Code: 1, Access: Sub.On(Topic), Handle: here},
		{Code: 2, Access: Pub.On(Topic).AtMaster(), Inline: here, Handle: here, Pool: NewPool(PoolConfig{})},
		{Code: 3, Access: Pub.On(Message).AtSettledMaster(), Handle: here},
		{Code: 4, Access: Internal.On(Cluster).AtMaster(), Handle: here},
	}), 513)
	for code, want := range map[int32]string{1: "0 here", 2: "0 forwarded 1", 3: "0 forwarded 2", 4: "16 needs the key"} {
		if got := a.ask(code); got != want {
			t.Errorf("code %d: got %q, want %q", code, got, want)
		}
	}
}
