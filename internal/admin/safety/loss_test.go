// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestPlanShowsHiddenQueuesIfItsConsentPermitsThem(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		protocol.Assessment
		reorders, hides bool
	}{
		"no other harm":            {protocol.Assessment{Guarded: true, Typed: true}, false, false},
		"disorder":                 {protocol.Assessment{Guarded: true, Typed: true}, true, false},
		"a loss":                   {protocol.Assessment{Guarded: true, Typed: true, Needs: protocol.ConsentLoss}, false, false},
		"the broker asks for it":   {protocol.Assessment{Guarded: true, Typed: true, Needs: protocol.ConsentHiddenQueues}, false, true},
		"no guard":                 {protocol.Assessment{Typed: true}, false, true},
		"only force":               {protocol.Assessment{Guarded: true}, false, false},
		"only force, and disorder": {protocol.Assessment{Guarded: true}, true, true},
		"only force, and a loss":   {protocol.Assessment{Guarded: true, Needs: protocol.ConsentLoss}, false, true},
	} {
		known := Warnings{{Kind: Unread}}
		if row.reorders {
			known = append(known, Warning{Kind: Reordered})
		}
		costs := &Costs{Assessment: row.Assessment}
		if shown := costs.With(known).First(Unread) != nil; shown != row.hides {
			t.Errorf("%s: the plan shows the hidden messages: %t", situation, shown)
		}
	}
}

func TestLossNamesTheBrokersThatCannotCount(t *testing.T) {
	t.Parallel()
	costs := &Costs{silent: []string{"broker-b"}}
	costs.AddUnread("billing", 1)
	costs.Needs = protocol.ConsentLoss
	if got := costs.With(nil).Consent(); got != protocol.ConsentUncounted {
		t.Errorf("the warnings give the consent %q", got)
	}
}
