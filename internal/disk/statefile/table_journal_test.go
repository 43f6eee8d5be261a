// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import (
	"errors"
	"testing"
)

// BeforeSave syncs the log. A change that a start finds without it could refer to messages that a power cut has taken.
func TestNoChangeIsSavedAheadOfBeforeSave(t *testing.T) {
	t.Parallel()
	for name, small := range map[string]int64{"snapshot": defaultSmallBytes, "journal": 0} {
		var refusal error
		disk := diskWithDir(t)
		p, err := loadPairs(WithSmallBytes(disk, small), TableOptions{BeforeSave: func() error { return refusal }})
		succeed(t, errors.Join(err, p.set("1", "a")))
		refusal = errors.New("the log cannot be synced")
		err = p.set("2", "a")
		if found := openPairs(t, disk).values["a"]; !errors.Is(err, refusal) || found != "1" {
			t.Errorf("%s: a start finds %q after the result %v", name, found, err)
		}
	}
}
