// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestFormatsOfBrokers(t *testing.T) {
	t.Parallel()
	v := newView(&Config{}, 1)
	qs := &queries{view: v}
	g := v.state.addGroup("C", "a")
	r := g.addReplica()
	r.Registration = 1
	now := time.Now()
	check := func(situation string, format int, olderJoins bool) {
		t.Helper()
		if got := qs.groupStateLocked(g).NotInSync[0].Format; got != format {
			t.Errorf("%s: format %d, want %d", situation, got, format)
		}
		if err := v.checkFormat("a", 0); (err == nil) != olderJoins {
			t.Errorf("%s: an older broker joins: %v", situation, err)
		}
		if err := v.checkFormat("a", 3); err != nil {
			t.Errorf("%s: a current broker joins: %v", situation, err)
		}
	}
	check("never heard of", 0, true)
	v.live.Heard(now, "a", r.ID, Heartbeat{Registration: 1})
	check("reports nothing", 2, true)
	v.live.Heard(now, "a", r.ID, Heartbeat{Registration: 1, Formats: protocol.Formats{Format: 3, StoredFormat: 2}})
	check("upgraded", 3, true)
	v.live.Heard(now, "a", r.ID, Heartbeat{Registration: 1, Formats: protocol.Formats{Format: 3, StoredFormat: 3}})
	check("has newer records", 3, false)
	r.Registration++
	check("restarted, and not heard of since", 0, true)
}
