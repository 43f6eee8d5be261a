// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin_test

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// byTimeOnly answers queries by key as RocketMQ's broker does: the newest 64 messages up to a time, without a word about others.
type byTimeOnly struct {
	refusing
	stored []int64 // times, in the order of the log
}

func (b *byTimeOnly) ServeCommand(x *remoting.Exchange) {
	var req protocol.QueryRequest
	if x.Request.Code != protocol.QueryMessage || header.Decode(x.Request.Fields, &req) != nil {
		b.refusing.ServeCommand(x)
		return
	}
	resp, host, n := &remoting.Command{Code: protocol.QueryNotFound}, netip.MustParseAddrPort(b.addr), int32(0)
	for i, at := range slices.Backward(b.stored) {
		if at <= req.EndTimestamp && n < min(req.MaxNum, 64) {
			resp.Code, n = protocol.Success, n+1
			resp.Body = message.AppendRecord(resp.Body, &message.Record{
				Topic: []byte("T"), Properties: message.AppendProperty(nil, message.PropKeys, "k"), PhysicalOffset: int64(i), StoreTimestamp: at,
				BornHost: host, StoreHost: host,
			})
		}
	}
	x.ReplyTo().Send(resp)
}

func TestLongResultsOfBrokersThatContinueOnlyByTime(t *testing.T) {
	t.Parallel()
	var spread []int64
	for i := range int64(200) {
		spread = append(spread, 10_000+i/3)
	}
	for _, tt := range []struct {
		name      string
		stored    []int64
		max, want int
		gap       bool
	}{
		{"three in each millisecond", spread, 1000, 200, false},
		{"the newest 100", spread, 100, 100, false},
		{"a batch of 120 after one message", append([]int64{5000}, slices.Repeat([]int64{10_000}, 120)...), 1000, 65, true},
	} {
		a := open(t, serve(t, func(r refusing) remoting.Handler { return &byTimeOnly{r, tt.stored} }))
		var gap atomic.Bool
		found, err := messageadmin.ByKey(t.Context(), a, admin.Target{}, messageadmin.KeyQuery{Topic: "T", Key: "k", Max: tt.max, Gap: func(admin.Broker) { gap.Store(true) }})
		if err != nil || len(found) != tt.want || gap.Load() != tt.gap {
			t.Fatalf("%s: %d messages, want %d; gap: %t; %v", tt.name, len(found), tt.want, gap.Load(), err)
		}
		if last := found[len(found)-1].PhysicalOffset; last != int64(len(tt.stored)-1) {
			t.Errorf("%s: the last message is at %d", tt.name, last)
		}
	}
}
