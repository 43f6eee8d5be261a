// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"testing"
	"time"
)

func TestObjectFromTheFutureDoesNotStopExpiry(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	for want, ages := range map[int64][]time.Duration{0: {-100, -99}, 1: {9, -100, 1, 50}, 3: {9, -100, 8, 1}} {
		a := new(archived)
		for i, hours := range ages {
			o := new(object)
			o.Number, o.Newest = int64(i+1), now.Add(-hours*time.Hour).UnixMilli()
			a.objects = append(a.objects, o)
		}
		if got := a.lastExpired(now, 5*time.Hour); got != want {
			t.Errorf("with ages of %d hours, %d objects expire instead of %d", ages, got, want)
		}
	}
}
