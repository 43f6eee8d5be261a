// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import "testing"

// A record that followers refuse would end the replication of everything behind it.
func TestLargeStateRecord(t *testing.T) {
	t.Parallel()
	cfg := DefaultConfig()
	cfg.Root = t.TempDir()
	s := open(t, cfg)
	end := s.LogEnd()
	w := newOutcome()
	s.AppendState(make([]byte, maxState+1), storeHost, w)
	if a := w.wait(t); a.Status != MessageIllegal || s.LogEnd() != end {
		t.Errorf("status %v, the log has grown by %d bytes", a.Status, s.LogEnd()-end)
	}
	if n := s.Info().Failed; n != 0 {
		t.Errorf("%d sends count as failed, but no client has sent anything", n)
	}
}
