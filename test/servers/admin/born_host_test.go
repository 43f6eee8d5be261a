// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package admin_test

import (
	"net/netip"
	"sync"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/bornhost"
)

// The console sends for all its clients with one producer, which merges concurrent sends.
func TestMergedSendsKeepTheirBornHosts(t *testing.T) {
	virtual.Test(t, testMergedSendsKeepTheirBornHosts)
}

func testMergedSendsKeepTheirBornHosts(t *testing.T) {
	const rounds, senders = 3, 60
	s := startRacked(t, 2)
	s.run("topic create orders", "")
	producer, err := client.NewProducer(s.options())
	s.must(err)
	defer func() { _ = producer.Close() }()
	for range rounds {
		var sends sync.WaitGroup
		for i := range senders {
			ctx, host := t.Context(), netip.MustParseAddr(s.process.Host())
			if run := byte(i / 5 % 3); run > 0 {
				host = netip.AddrFrom4([4]byte{10, 8, 0, run})
				ctx = bornhost.NewContext(ctx, netip.AddrPortFrom(host, 0))
			}
			sends.Go(func() {
				if _, err := producer.Send(ctx, &client.Message{Topic: "orders", Body: []byte(host.String())}); err != nil {
					t.Error(err)
				}
			})
		}
		sends.Wait()
	}
	spans, err := topicadmin.Spans(t.Context(), s.conn, admin.Target{}, "orders")
	s.must(err)
	count := 0
	for m, err := range new(messageadmin.Selection).Messages(t.Context(), s.conn, spans, nil) {
		s.must(err)
		if got := m.BornHost.Addr().String(); got != string(m.Body) {
			t.Errorf("a message of %s was born at %s", m.Body, got)
		}
		count++
	}
	if count != rounds*senders {
		t.Errorf("%d messages are stored", count)
	}
}
