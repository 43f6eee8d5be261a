// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package linger

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestInterval(t *testing.T) {
	t.Parallel()
	const us = time.Microsecond
	for _, c := range []struct {
		waiting, processors int
		syncTime, want      time.Duration
	}{
		{0, 2, 0, 0},
		{4, 2, time.Second, 0},
		{5, 2, 0, 120 * us},
		{20, 2, 0, 850 * us},
		{20, 2, 500 * us, 1500 * us},
		{20, 2, time.Second, 1920 * us},
		{1 << 30, 1, 50 * us, 850 * us},
		{1 << 30, 1, time.Second, 2500 * us},
		{20, 16, 500 * us, 0},
		{48, 16, 500 * us, 240 * us},
	} {
		if got := interval(c.waiting, c.processors, c.syncTime); got != c.want {
			t.Errorf("%d requests wait, %d processors, syncs take %v: %v, want %v", c.waiting, c.processors, c.syncTime, got, c.want)
		}
	}
}

// One sync that hangs does not make the pauses longer. Many slow ones do.
func TestSlowSyncs(t *testing.T) {
	t.Parallel()
	var g Groups
	began := time.Now()
	g.Done(began, time.Minute, 1<<20)
	if got := g.next.Sub(began); got != minLimit {
		t.Errorf("after one slow sync: %v, want %v", got, minLimit)
	}
	for range 20 {
		g.Done(began, time.Minute, 1<<20)
	}
	if got := g.next.Sub(began); got != maxLimit {
		t.Errorf("after many: %v, want %v", got, maxLimit)
	}
}

// Small groups are at least a pause apart.
func TestGroups(t *testing.T) {
	t.Parallel()
	var g Groups
	defer g.Close()
	for i := range 20 {
		began := time.Now()
		g.Done(began, 0, 1<<20)
		g.Wait(func() int { return 1 }, nil)
		if took := time.Since(began); took < minLimit {
			t.Errorf("group %d began after %v, want at least %v", i, took, minLimit)
		}
	}
}

// The pause ends when nearly all senders have sent their next request.
func TestSendersAreBack(t *testing.T) {
	t.Parallel()
	var g Groups
	defer g.Close()
	g.Done(time.Now().Add(time.Hour), 0, 20)
	var pending atomic.Int32
	arrived, ended := make(chan struct{}), make(chan struct{})
	go func() {
		g.Wait(func() int { return int(pending.Load()) }, arrived)
		close(ended)
	}()
	pending.Store(17)
	for range 2 { // the second value is received after the number was checked
		select {
		case arrived <- struct{}{}:
		case <-ended:
			t.Fatal("the pause has ended with 17 of 20 requests")
		}
	}
	pending.Store(18)
	close(arrived)
	select {
	case <-ended:
	case <-time.After(time.Minute):
		t.Error("the pause continues with 18 of 20 requests")
	}
}
