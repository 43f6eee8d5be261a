// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"testing"
	"testing/synctest"
	"time"
)

// The first message is at physical offset 0, which a delivery cannot name.
func TestCrashDuringDeliveryRepeatsNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t)
			defer func() { b.stop() }()
			due := b.now().Add(5 * time.Second)
			for _, body := range []string{"a", "b", "c"} {
				b.send(body, due)
			}
			b.send("later", due.Add(200*time.Millisecond))
			// The messages are synced then, but the progress is not.
			time.Sleep(5*time.Second + 100*time.Millisecond)
			b.want("a b c")
			b.restart(b.disk.AfterPowerCut(seed))
			time.Sleep(time.Minute)
			b.want("a b c later")
		})
	}
}
