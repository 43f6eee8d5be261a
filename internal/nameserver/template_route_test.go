// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestMissingRouteIsRememberedBriefly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var templates templateRoutes
		for _, topic := range []string{"first", "orders", "%RETRY%billing", "not a name"} {
			templates.noteMissing(1, topic)
		}
		if own, other := templates.lastMissing(1), templates.lastMissing(2); own != "orders" || other != "" {
			t.Errorf("the connection has missed %q, and another one %q", own, other)
		}
		time.Sleep(missedFor)
		if topic := templates.lastMissing(1); topic != "" {
			t.Errorf("%s is still remembered", topic)
		}
	})
}
