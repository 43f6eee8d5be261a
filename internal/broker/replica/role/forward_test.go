// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/background"
)

// Large messages that wait for a master must not fill the memory.
func TestForwardedBytesAreLimited(t *testing.T) {
	t.Parallel()
	f := &forwarder{Role: &Role{member: &member{d: Deps{Background: background.NewGroup()}}}}
	const size = 4 << 20
	n := 0
	for n < maxForwarded && f.begin(router.Master, size) {
		n++
	}
	if n != maxForwardedBytes/size {
		t.Errorf("%d requests of 4 MiB wait", n)
	}
	f.end(size)
	if !f.begin(router.Master, size) || f.begin(router.Master, 1) {
		t.Error("there is space for one more request of 4 MiB")
	}
}
