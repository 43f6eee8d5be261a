// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestStopNoticeExpires(t *testing.T) {
	t.Parallel()
	var n stopNotice
	now := time.Now()
	n.set(protocol.StopReserved, now)
	if got := n.stageAt(now.Add(stopNoticeLifetime)); got != protocol.StopReserved {
		t.Errorf("at the end of its lifetime, the notice is %q", got)
	}
	if got := n.stageAt(now.Add(stopNoticeLifetime + time.Second)); got != "" {
		t.Errorf("after its lifetime, the notice is %q", got)
	}
}
