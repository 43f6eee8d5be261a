// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestCountsWhileMessagesAreRolled(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name    string
		pause   time.Duration // between the sends and the recalls
		between func(*bench)
	}{
		{"recalled in the slot of the messages", 0, func(*bench) {}},
		{"recalled in a later slot", 1500 * time.Millisecond, func(*bench) {}},
		{"restart", 0, func(b *bench) { b.restart(b.disk) }},
		{"failover", 1500 * time.Millisecond, func(b *bench) { b.failOver(b.scheduler.Progress()) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t, func(b *bench) { b.cfg.RollWindow = func() int64 { return 4 } })
				defer func() { b.stop() }()
				due := b.now().Add(time.Minute)
				var handles []protocol.RecallHandle
				for i := range 6 {
					handles = append(handles, b.send(fmt.Sprint(i), due))
				}
				time.Sleep(tt.pause)
				for _, h := range handles[:3] {
					if err := b.cancelMessage(h); err != nil {
						t.Fatal(err)
					}
				}
				check := func() {
					t.Helper()
					for range 40 {
						time.Sleep(250 * time.Millisecond)
						list, _, err := b.scheduler.List(t.Context(), "T", 0, 0, 10)
						if n := b.scheduler.Counts()[message.HashString([]byte("T"))]; n != 3 || len(list) != 3 || err != nil {
							t.Fatalf("%s before they are due: %d counted, %d listed, want 3; %v", time.Until(due), n, len(list), err)
						}
					}
				}
				check()
				tt.between(b)
				time.Sleep(8 * time.Second)
				check()
				time.Sleep(time.Minute)
				got, _ := b.delivered()
				if slices.Sort(got); strings.Join(got, " ") != "3 4 5" || len(b.scheduler.Counts()) > 0 {
					t.Errorf("delivered %q, pending %v", got, b.scheduler.Counts())
				}
			})
		})
	}
}
