// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"syscall"
	"testing"
)

// unsavedRole cannot save its state when it stops.
type unsavedRole struct{ role }

func (unsavedRole) Run(ctx context.Context) error {
	<-ctx.Done()
	return syscall.ENOSPC
}

// A group that moves away from a full disk must not stop the other brokers of the server.
func TestErrorOfDroppedPartDoesNotStopTheNode(t *testing.T) {
	t.Parallel()
	for _, dropped := range []bool{false, true} {
		n := newNode(Config{})
		p := n.run(RoleBroker, unsavedRole{})
		p.dropped.Store(dropped)
		p.cancel()
		if n.running.Wait(); (len(n.faults) == 0) != dropped {
			t.Errorf("dropped: %t, errors of the node: %v", dropped, n.faults)
		}
	}
}
