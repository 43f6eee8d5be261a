// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clientclock

import "testing"

func TestOnlyASteadyAgeIsAnOffset(t *testing.T) {
	t.Parallel()
	type request struct{ at, age, want int64 }
	for name, requests := range map[string][]request{
		"steady":            {{0, 9000, 0}, {600, 9100, 0}, {1200, 9050, 9050}, {1300, 9000, 9000}},
		"two requests":      {{0, 9000, 0}, {5000, 9000, 0}},
		"held up together":  {{0, 9000, 0}, {1, 9001, 0}, {2, 9002, 0}, {3, 9003, 0}},
		"a backlog is read": {{0, 9000, 0}, {400, 9400, 0}, {800, 9800, 0}, {1200, 10200, 0}, {1600, 10600, 0}},
		"sometimes late":    {{0, 9000, 0}, {1000, 9000, 0}, {2000, 5, 0}, {3000, 9000, 0}},
		"behind and late":   {{0, 9000, 0}, {500, 9000, 0}, {1000, 9000, 9000}, {2000, 50000, 9000}},
		"the clock is set":  {{0, 9000, 0}, {500, 9000, 0}, {1000, 9000, 9000}, {2000, 0, 0}, {3000, 9000, 0}},
	} {
		var c clock
		for i, r := range requests {
			if got, _ := c.observe(r.at, r.age); got != r.want {
				t.Errorf("%s, request %d: the offset is %d, want %d", name, i, got, r.want)
			}
		}
	}
}
