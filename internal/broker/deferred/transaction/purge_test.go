// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"math"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
)

// The committed message has no op message, so only the purged message itself shows that the transaction has ended.
func TestRecoveryFindsAPurgedCommit(t *testing.T) {
	t.Parallel()
	l := begin(t, faultfs.NewDisk(), offsets{})
	l.half("open")
	h := l.half("committed")
	l.put(l.final(h.PhysicalOffset))
	l.store.SetPurges(map[string]store.Purge{"T": {Position: l.store.LogEnd()}})

	l.manager = New(l.manager.cfg)
	if err := l.manager.Load(l.store); err != nil {
		t.Fatal(err)
	}
	l.manager.recordEnds()
	if got := l.pending(); got != "[0]" {
		t.Errorf("the transactions %s wait for a check, want [0]", got)
	}
	if err := l.end(h.QueueOffset, h.PhysicalOffset, Commit); err != nil {
		t.Errorf("the repeated commit: %v", err)
	}
	if _, end := l.store.QueueRange("T", 0); end != 1 {
		t.Errorf("the message was committed %d times", end)
	}
}

// A slave that catches up has the purges of its master before it has the purged messages.
func TestSlaveFindsAPurgedCommit(t *testing.T) {
	t.Parallel()
	l := begin(t, faultfs.NewDisk(), offsets{})
	if err := l.manager.Follow(l.store); err != nil {
		t.Fatal(err)
	}
	l.store.SetPurges(map[string]store.Purge{"T": {Position: math.MaxInt64}})
	h := l.half("committed")
	l.put(l.final(h.PhysicalOffset))
	l.put(Op(h.QueueOffset, l.manager.cfg.Host, nil))
	if err := l.end(h.QueueOffset, h.PhysicalOffset, Commit); err != nil {
		t.Errorf("the repeated commit: %v", err)
	}
}
