// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package budget

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestOneReservationAtATimeOverdraws(t *testing.T) {
	t.Parallel()
	for situation, giveUp := range map[string]func(*Reservation){
		"released":        (*Reservation).Release,
		"account closing": func(r *Reservation) { r.Account().BeginClose() },
		"account closed":  func(r *Reservation) { r.Account().Close() },
	} {
		t.Run(situation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const capacity = 1 << 20
				b := WithCapacity(capacity)
				peer := Peer{Overdraft: NewOverdraft()}
				first := b.Open(peer).Reservation()
				second := b.Open(peer).Reservation()
				second.Set(capacity)
				overdraw := func(r *Reservation) error {
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					return r.GrowOrOverdraw(ctx, capacity)
				}

				if err := overdraw(&first); err != nil {
					t.Fatalf("first overdraft: %v", err)
				}
				if err := overdraw(&second); !errors.Is(err, ErrNoMemory) {
					t.Fatalf("second overdraft beside the first: %v, want ErrNoMemory", err)
				}
				giveUp(&first)
				if err := overdraw(&second); err != nil {
					t.Fatalf("second overdraft after the first: %v", err)
				}
				first.Release()
				second.Release()
				if used := b.Snapshot().Used; used != 0 {
					t.Errorf("%d bytes are in use after the releases", used)
				}
			})
		})
	}
}
