// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sleep

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimePassesWhileMutexIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Mutex
		began := time.Now()
		m.Lock()
		if m.TryLock() {
			t.Error("TryLock has taken a held lock")
		}
		time.AfterFunc(time.Hour, m.Unlock)
		m.Lock()
		defer m.Unlock()
		if waited := time.Since(began); waited != time.Hour {
			t.Errorf("Lock has waited for %v", waited)
		}
	})
}
