// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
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
		if err := v.checkFormat("a", dataformat.Current); err != nil {
			t.Errorf("%s: a current broker joins: %v", situation, err)
		}
	}
	if err := v.checkFormat("a", dataformat.Full); err == nil {
		t.Error("a broker from before the previous release joins")
	}
	check("never heard of", 0, true)
	v.live.Heard(now, "a", r.ID, Heartbeat{Registration: 1})
	check("reports nothing", 2, true)
	v.live.Heard(now, "a", r.ID, Heartbeat{Registration: 1, Formats: protocol.Formats{Format: 9, StoredFormat: 2}})
	check("upgraded", 9, true)
	v.live.Heard(now, "a", r.ID, Heartbeat{Registration: 1, Formats: protocol.Formats{Format: 9, StoredFormat: 4}})
	check("has newer records", 9, false)
	r.Registration++
	check("restarted, and not heard of since", 0, true)
}
