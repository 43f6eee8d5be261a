// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package leaderless

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/admission"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestContact(t *testing.T) {
	t.Parallel()
	works := protocol.HAStatus{Acknowledges: true}
	for name, c := range map[string]struct {
		masters []protocol.HAStatus
		want    admission.Contact
	}{
		"no group":             {nil, admission.Isolated},
		"no master works":      {[]protocol.HAStatus{{Master: true}, {}}, admission.Isolated},
		"one master works":     {[]protocol.HAStatus{works, {}}, admission.Partial},
		"all masters work":     {[]protocol.HAStatus{works, works}, admission.Full},
		"others have a leader": {[]protocol.HAStatus{works, {Acknowledges: true, Leased: true}}, admission.Isolated},
	} {
		if got := contactOf(c.masters); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
