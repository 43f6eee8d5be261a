// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCancellationOutlastsFailedReads(t *testing.T) {
	t.Parallel()
	for name, offset := range map[string]int64{"of the message": 0, "of the cancellation": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t, func(b *bench) { b.noIndex = true })
				defer b.stop()
				if err := b.cancelMessage(b.send("cancelled", b.now().Add(5*time.Second))); err != nil {
					t.Fatal(err)
				}
				b.send("other", b.now().Add(8*time.Second))
				synctest.Wait()
				b.faults.unreadable.Store(b.physical(offset), true)
				time.Sleep(2 * unreadableWait)
				b.faults.unreadable.Clear()
				time.Sleep(2 * unreadableWait)
				b.want("other")
			})
		})
	}
}

func TestCancellationOfAPostponedMessageOutlastsTheProcess(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*bench){
		"restart":  func(b *bench) { b.restart(b.disk) },
		"failover": func(b *bench) { b.failOver(b.scheduler.Progress()) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t, func(b *bench) { b.noIndex = true })
				defer func() { b.stop() }()
				if err := b.cancelMessage(b.send("cancelled", b.now().Add(3*time.Second))); err != nil {
					t.Fatal(err)
				}
				b.send("other", b.now().Add(5*time.Second))
				synctest.Wait()
				b.faults.unreadable.Store(b.physical(0), true)
				time.Sleep(8 * time.Second)
				b.faults.clear()
				end(b)
				time.Sleep(time.Minute)
				b.want("other")
			})
		})
	}
}
