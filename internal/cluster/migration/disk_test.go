// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package migration

import (
	"fmt"
	"testing"
	"time"
)

func TestSmallDisk(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	now := time.Unix(1_800_000_000, 0)
	for situation, row := range map[string]struct {
		begin, end int64
		age        time.Duration
		used, hold string
		fails      bool
	}{
		"a full disk has removed young files": {500 * gib, 580 * gib, 20 * time.Hour, "0.84", "", true},
		"the operator has turned holds off":   {500 * gib, 580 * gib, 20 * time.Hour, "0.84", "false", false},
		"a full disk with old messages":       {500 * gib, 580 * gib, 80 * time.Hour, "0.84", "", false},
		"a new broker that will fill":         {0, 20 * gib, 5 * time.Hour, "0.2", "", true},
		"a new broker with room":              {0, 2 * gib, 5 * time.Hour, "0.2", "", false},
		"a burst after the first start":       {0, gib, time.Minute, "0.2", "", false},
		"no messages":                         {0, 0, 5 * time.Hour, "0.9", "", false},
	} {
		s := &Source{LogBegin: row.begin, Settings: map[string]string{"fileReservedTime": "72", "holdUnreadMessages": row.hold}}
		s.Disk = DiskOf(map[string]string{
			"commitLogMinOffset":       fmt.Sprint(row.begin),
			"commitLogMaxOffset":       fmt.Sprint(row.end),
			"commitLogDiskRatio":       row.used,
			"commitLogDirCapacity":     "Total : 100,0 GiB, Free : 1,0 GiB.",
			"earliestMessageTimeStamp": fmt.Sprint(now.Add(-row.age).UnixMilli()),
		}, now)
		found := Check(s)
		if err := found.Refusal(Live, nil); (err != nil) != row.fails {
			t.Errorf("%s: got %v", situation, err)
		}
		if err := found.Refusal(Live, []string{"small-disk"}); err != nil {
			t.Errorf("%s: accepted, but got %v", situation, err)
		}
	}
}
