// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"io"
	"testing"

	"github.com/goddard-mq/goddard/client"
)

func TestSummaryTellsUnsentFromUnconfirmed(t *testing.T) {
	t.Parallel()
	unsent := &client.Error{Code: client.CodeConnect}
	unconfirmed := &client.Error{Code: client.CodeConnect, MaybeStored: true}
	for want, results := range map[string][]error{
		"1 of 2 messages were not sent":                                                   {nil, unsent},
		"1 of 2 messages were not confirmed, and may be stored":                           {nil, unconfirmed},
		"1 of 3 messages were not sent, and 2 more were not confirmed, and may be stored": {unconfirmed, unconfirmed, unsent},
	} {
		s := lineSender{failures: failureReport{out: io.Discard, explain: func(err error) error { return err }}}
		for _, err := range results {
			s.count(t.Context(), err)
		}
		if got := s.outcome(t.Context()); got == nil || got.Error() != want {
			t.Errorf("%v, want %q", got, want)
		}
	}
}
