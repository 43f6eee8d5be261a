// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package delay

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
)

// A store that refuses messages for a while is logged once a minute, not for each message and attempt.
func TestRefusedDeliveriesAreLoggedOnceAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		var refuse atomic.Bool
		refuse.Store(true)
		b.s.outcome = func(*store.Message) store.Status {
			if refuse.Load() {
				return store.ServiceNotAvailable
			}
			return store.OK
		}
		for i := range 100 {
			b.s.stage(1, "T", 0, fmt.Sprint(i))
		}
		time.Sleep(150 * time.Second)
		refuse.Store(false)
		time.Sleep(time.Second)
		b.stop()
		if got := len(b.s.delivered("T", 0)); got != 100 {
			t.Errorf("%d messages are delivered", got)
		}
		if again, over := strings.Count(b.log.String(), "tried again"), strings.Count(b.log.String(), "delivered again"); again != 3 || over != 1 {
			t.Errorf("%d lines about it, %d about its end:\n%.1000s", again, over, b.log.String())
		}
	})
}
