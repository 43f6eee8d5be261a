// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"context"
	"errors"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// countingMaster returns its whole history in each response.
type countingMaster struct {
	history []update
	calls   int
}

func (m *countingMaster) Call(context.Context, time.Duration, *remoting.Command) (*remoting.Command, error) {
	m.calls++
	resp := new(remoting.Command)
	for offset, u := range m.history {
		resp.Body = append(resp.Body, u.record(offset)...)
	}
	resp.Fields.Add("next", strconv.Itoa(len(m.history)))
	resp.Fields.Add("version", "1")
	return resp, nil
}

func TestFullReplicaLeavesItsMasterAlone(t *testing.T) {
	t.Parallel()
	disk, m := faultfs.NewDisk(), new(countingMaster)
	for i := range 100 {
		m.history = append(m.history, update{strconv.Itoa(i), "value"})
	}
	c := open(t, openStore(t), disk)
	used := disk.UsedBytes()
	disk.SetCapacity(used + 5*4096)
	for range 3 {
		if err := c.Fetch(t.Context(), m); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("Fetch returns %v on a full disk", err)
		}
	}
	if left := disk.UsedBytes() - used; m.calls != 1 || left != 0 {
		t.Errorf("the master got %d requests, and %d bytes are left on the disk; want 1 and 0", m.calls, left)
	}
	disk.SetCapacity(-1)
	must(t, c.Fetch(t.Context(), m))
	if n := check(t, c, m.history); n != len(m.history) {
		t.Errorf("the replica has %d of %d messages", n, len(m.history))
	}
}
