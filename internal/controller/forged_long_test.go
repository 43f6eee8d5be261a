// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package controller

import (
	"fmt"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

// A stranger sends entries that are never committed. The controller stores a limited amount.
func TestForgedEntriesAreLimited(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("reaches a limit of many megabytes")
	}
	c := openVictim(t, faultfs.NewDisk())
	defer closeVictim(t, c)
	data := fmt.Appendf(nil, `{"event":{"remove":{"Group":"%0100000d"}}}`, 1)
	const perMessage = 100
	stored := uint64(1)
	for range 2 * maxPending / len(data) / perMessage {
		m := &raftpb.Message{Type: raftpb.MsgApp.Enum(), Index: new(stored), LogTerm: new(uint64(5)), Commit: new(uint64(1))}
		if stored == 1 {
			m.LogTerm = new(uint64(1))
		}
		for i := range uint64(perMessage) {
			m.Entries = append(m.Entries, &raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Index: new(stored + i + 1), Term: new(uint64(5)), Data: data})
		}
		receiveForged(t, c, m)
		stored, _ = c.storage.LastIndex()
	}
	if size := int(stored) * len(data); size > maxPending || size < maxPending/2 {
		t.Errorf("%d bytes are stored", size)
	}
}
