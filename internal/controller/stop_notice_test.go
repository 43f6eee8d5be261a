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

func TestStopNoticeKeepsAReleaseForAWhile(t *testing.T) {
	t.Parallel()
	for after, want := range map[time.Duration]string{
		releaseLifetime:               protocol.StopReleased,
		releaseLifetime + time.Second: protocol.StopWaiting,
	} {
		var n stopNotice
		now := time.Now()
		n.set(protocol.StopReleased, now)
		n.set(protocol.StopWaiting, now.Add(after))
		if got := n.stageAt(now.Add(after)); got != want {
			t.Errorf("after %s, the notice is %q, want %q", after, got, want)
		}
	}
}
