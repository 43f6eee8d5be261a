// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import "testing"

func TestSizesTakeUnits(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		key, value, want string
		refused          bool
	}{
		{"fileReservedBytes", "500GB", "500000000000", false},
		{"fileReservedBytes", " 1.5 gib ", "1610612736", false},
		{"fileReservedBytes", "500", "500", false},
		{"fileReservedBytes", "500G", "500G", true},
		{"fileReservedBytes", "1,5GB", "1,5GB", true},
		{"fileReservedBytes", "-1GB", "-1GB", true},
		{"fileReservedBytes", "99999999PB", "99999999PB", true},
		{"maxMessageSize", "4MiB", "4194304", false},
		{"mappedFileSizeCommitLog", "1GB", "1GB", false},
		{"brokerName", "1GB", "1GB", false},
	} {
		got, err := WithoutUnit(row.key, row.value), CheckUnit(row.key, row.value)
		if got != row.want || (err != nil) != row.refused {
			t.Errorf("%s=%s becomes %q with the error %v, want %q", row.key, row.value, got, err, row.want)
		}
	}
}
