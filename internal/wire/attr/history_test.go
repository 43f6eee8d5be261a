// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"testing"
	"time"
)

func TestHistory(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		situation  string
		attributes map[string]string
		want       time.Duration
	}{
		{"no attribute", nil, 0},
		{"the broker's time", map[string]string{ReserveTime: "-1", LocalTime: "-1"}, 0},
		{"an own time", map[string]string{ReserveTime: "48"}, 48 * time.Hour},
		{"an endless time", map[string]string{ReserveTime: "1073741824"}, Forever},
		{"Kafka's default", map[string]string{ReserveTime: "168", "reserve.assumed": "168"}, 0},
		{"a time that has replaced Kafka's default", map[string]string{ReserveTime: "240", "reserve.assumed": "168"}, 240 * time.Hour},
		{"a tiered topic", map[string]string{LocalTime: "0"}, Forever},
		{"a tiered topic with a time", map[string]string{LocalTime: "0", ReserveTime: "48"}, 48 * time.Hour},
	} {
		if got := History(c.attributes); got != c.want {
			t.Errorf("%s: %v, want %v", c.situation, got, c.want)
		}
	}
}
