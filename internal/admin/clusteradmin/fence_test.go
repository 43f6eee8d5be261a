// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// javaSite answers as a Java master, as its name server, and as its mirror.
type javaSite struct {
	mu       sync.Mutex
	id       int // at the name server
	settings string
	redirect []byte
	leads    []bool // for each LEAD_MIRROR, whether the master was fenced
}

func (s *javaSite) fencedLocked() bool {
	return strings.LastIndex(s.settings, "brokerRole=SLAVE") > strings.LastIndex(s.settings, "brokerRole=SYNC_MASTER")
}

func (s *javaSite) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *javaSite) ServeCommand(x *remoting.Exchange) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var body []byte
	switch x.Request.Code {
	case protocol.GetBrokerClusterInfo:
		body = fmt.Appendf(nil, `{"brokerAddrTable":{"a":{"brokerName":"a","brokerAddrs":{%d:"master:1"}}}}`, s.id)
	case protocol.GetBrokerConfig:
		body = []byte(s.settings)
	case protocol.UpdateBrokerConfig:
		s.settings += string(x.Request.Body)
	case protocol.GetBrokerRuntimeInfo:
		body = []byte(`{"table":{"commitLogMaxOffset":"7"}}`)
	case protocol.GetRedirect:
		body = s.redirect
	case protocol.SetRedirect:
		s.redirect = slices.Clone(x.Request.Body)
	case protocol.LeadMirror:
		s.leads = append(s.leads, s.fencedLocked())
	}
	x.ReplyTo().Queue(&remoting.Command{Body: body})
}

func TestMirrorLeadsOnlyWithoutJavaElections(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]string{
		"DLedger":     "enableDLegerCommitLog=true\ndLegerSelfId=n0\ndLegerPeers=n0-master:2;n1-elector-1:2;n2-off:2\n",
		"controllers": "enableControllerMode=true\ncontrollerAddr=elector-1:2;off:2\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			site := &javaSite{settings: settings + "brokerRole=SYNC_MASTER\ntransactionCheckMax=15\n", redirect: []byte("{}")}
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server := remoting.NewServer(site, remoting.DefaultConfig())
			go func() { _ = server.Serve(l) }()
			defer func() { _ = server.Close() }()
			var stopped atomic.Bool
			a, err := admin.New(admin.Config{NameServers: []string{"names:1"}, Dial: func(_ context.Context, addr string) (net.Conn, error) {
				switch {
				case addr == "elector-1:2" && stopped.Load():
					return nil, syscall.ECONNREFUSED
				case strings.HasSuffix(addr, ":2"):
					return nil, syscall.EHOSTUNREACH
				}
				return net.Dial("tcp", l.Addr().String())
			}})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = a.Close() }()
			promote := func(ctx context.Context, asked func()) error {
				mirror := &MirrorSite{conn: a, responding: []string{"mirror:1"}, Groups: []protocol.MirrorGroup{{Name: "a"}}}
				c, err := NewCutover(ctx, CutoverOptions{Mirror: mirror, Source: a, Stopped: []string{"off:2"}, Report: func(text string) {
					if strings.Contains(text, "at elector-1:2, and leave the master master:1") {
						asked()
					}
				}})
				if err != nil {
					return err
				}
				if err := c.holdTransactions(ctx); err != nil {
					return err
				}
				return c.promote(ctx, mirror.Groups[0])
			}

			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			if err := promote(ctx, interrupt); !errors.Is(err, context.Canceled) {
				t.Fatalf("with an elector that may run: %v", err)
			}
			site.locked(func() { site.id = 1 })
			if err := promote(t.Context(), nil); err == nil {
				t.Fatal("a member that was not seen as the last master may lack messages, but was promoted")
			}
			site.locked(func() { site.id = 0 })
			for range 2 { // the second time, only the name server knows the master
				if err := promote(t.Context(), func() {
					stopped.Store(true)
					site.locked(func() { site.id = 1 })
				}); err != nil {
					t.Fatal(err)
				}
			}
			site.locked(func() { site.id = 0 })
			err = Unfence(t.Context(), a, []string{"names:1"})
			site.locked(func() {
				if strings.Count(site.settings, "transactionCheckMax=1000000015\n") != 1 || !strings.HasSuffix(site.settings, "transactionCheckMax=15\n") {
					t.Errorf("the limit of checks was not raised once, and then restored:\n%s", site.settings)
				}
				if err != nil || site.fencedLocked() || !slices.Equal(site.leads, []bool{true, true}) {
					t.Errorf("Unfence: %v; fenced at the promotions: %v; settings:\n%s", err, site.leads, site.settings)
				}
			})
		})
	}
}
