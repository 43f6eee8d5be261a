// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package store

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/store/consumequeue"
)

func TestDamagedUnitsAreRebuilt(t *testing.T) {
	t.Parallel()
	const size, last = consumequeue.UnitSize, mixedCount - 1
	flip := func(at int64, bit int) func(*testing.T, *mixed) {
		return func(t *testing.T, m *mixed) { m.flip(t, mixedUnits, at, bit) }
	}
	zero := func(at int64, n int) func(*testing.T, *mixed) {
		return func(t *testing.T, m *mixed) { m.write(t, mixedUnits, at, make([]byte, n)) }
	}
	pointTo := func(queueID int32, n int64) func(*testing.T, *mixed) {
		return func(t *testing.T, m *mixed) {
			m.write(t, mixedUnits, 300*size, consumequeue.AppendUnit(nil, m.Entries("T", queueID, n, 1)[0]))
		}
	}
	for name, damage := range map[string]func(*testing.T, *mixed){
		"offset": flip(300*size+7, 0), "offset after the log": flip(300*size+1, 0), "size": flip(300*size+11, 1),
		"record of another queue": pointTo(1, 300), "record of another message": pointTo(0, 301), "page of zeros": zero(4096, 4096),
		"first offset": flip(7, 2), "first zeros": zero(0, size),
		"last offset": flip(last*size+7, 0), "last size": flip(last*size+8, 0), "last zeros": zero(last*size, size),
	} {
		for _, reader := range []string{"Read", "Entries", "after a restart"} {
			t.Run(name+", "+reader, func(t *testing.T) {
				m := openMixed(t)
				m.repair = func(offset int64) error {
					t.Errorf("another broker is asked for offset %d", offset)
					return ErrNoMessage
				}
				m.Entries("T", 0, 0, mixedCount) // entries that were valid once are checked again
				damage(t, m)
				switch reader {
				case "Entries":
					for n, e := range m.Entries("T", 0, 0, mixedCount) {
						if e.PhysicalOffset != m.want[n].PhysicalOffset || e.Size != m.want[n].Size {
							t.Fatalf("entry %d is %+v, want %+v", n, e, m.want[n])
						}
					}
				case "after a restart":
					m.shutDown(t)
					m.start(t)
					put(t, m.Store, msg("T", 0, "new"))
					if _, end := m.QueueRange("T", 0); end != mixedCount+1 {
						t.Errorf("after another message the queue ends at %d", end)
					}
				}
				if skipped := m.consume(t); len(skipped) > 0 {
					t.Errorf("messages %v are skipped", skipped)
				}
				if got := m.Entries("T", 0, 300, 1); got[0] != m.want[300] {
					t.Errorf("entry 300 is %+v, want %+v", got[0], m.want[300])
				}
				// Recovery may have rebuilt the queue.
				blocks := map[bool]int{false: 1, true: 2}[name == "page of zeros"]
				if n := strings.Count(m.log.String(), "entries were rebuilt"); n > blocks || n == 0 && reader != "after a restart" {
					t.Errorf("%d warnings: %s", n, m.log.String())
				}
			})
		}
	}
}
