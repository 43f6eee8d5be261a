// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// plannedMaster answers each series in the same way, and stores each single message.
type plannedMaster struct {
	Broker
	results     []multisend.Result
	maybeStored bool
	err         error

	requests string // has "S" for each series, and the body of each single message
}

func (m *plannedMaster) SendSeries(context.Context, netip.AddrPort, *multisend.Header, []multisend.Message) ([]multisend.Result, bool, error) {
	m.requests += "S"
	return m.results, m.maybeStored, m.err
}

func (m *plannedMaster) Send(_ context.Context, _ netip.AddrPort, _ *protocol.SendRequest, body []byte) (protocol.SendResponse, error) {
	m.requests += string(body)
	return protocol.SendResponse{}, nil
}

func TestSeriesIsRepeatedOnlyIfItsRestIsNotStored(t *testing.T) {
	t.Parallel()
	var (
		stored    = multisend.Result{}
		timedOut  = multisend.Result{Code: protocol.FlushSlaveTimeout}
		declined  = multisend.Result{Code: multisend.Declined, Header: protocol.SendResponse{Refused: true}}
		refused   = multisend.Result{Code: protocol.ServiceNotAvailable, Header: protocol.SendResponse{Refused: true}}
		undecided = multisend.Result{Code: protocol.ServiceNotAvailable, Header: protocol.SendResponse{Refused: true, MaybeStored: true}}
	)
	for situation, row := range map[string]struct {
		master   plannedMaster
		requests string
		outcomes string
	}{
		"a Java broker":         {plannedMaster{err: protocol.Errorf(multisend.Declined, "unknown")}, "Sabc", "ok ok ok"},
		"a hung master":         {plannedMaster{err: errFormerMaster, maybeStored: true}, "S", "fails fails fails"},
		"a master resigns":      {plannedMaster{results: []multisend.Result{stored, refused, declined}}, "S", "ok repeat repeat"},
		"a later one is open":   {plannedMaster{results: []multisend.Result{stored, refused, undecided}}, "S", "ok fails fails"},
		"a late confirmation":   {plannedMaster{results: []multisend.Result{timedOut, stored, stored}}, "S", "fails fails fails"},
		"the last one declined": {plannedMaster{results: []multisend.Result{stored, stored, declined}}, "Sc", "ok ok ok"},
	} {
		list := []*outgoing{{body: []byte("a")}, {body: []byte("b")}, {body: []byte("c")}}
		c := &cluster{local: func(string) Broker { return &row.master }}
		c.storeInOrder(t.Context(), new(topicRoute), netip.AddrPort{}, list, false)
		var outcomes []string
		for _, m := range list {
			switch {
			case m.err == nil:
				outcomes = append(outcomes, "ok")
			case repeatable(m.err):
				outcomes = append(outcomes, "repeat")
			default:
				outcomes = append(outcomes, "fails")
			}
		}
		if got := strings.Join(outcomes, " "); got != row.outcomes || row.master.requests != row.requests {
			t.Errorf("%s: the requests %q led to %q, want %q and %q", situation, row.master.requests, got, row.requests, row.outcomes)
		}
	}
}
