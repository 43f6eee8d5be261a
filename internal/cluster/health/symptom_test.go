// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package health

import (
	"testing"
	"time"
)

// A full disk refuses writes, too. That is no defect of the disk: retention makes room again, and all disks may be full.
func TestFullDiskIsNotFailedWrites(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		situation     string
		unwritable    bool
		percent       int64 // of the disk of server 1. The limit is 85
		othersPercent int64
		want          Symptom
	}{
		{"writes fail on an almost empty disk", true, 20, 20, Symptom{FailedWrites, 1}},
		{"writes fail, and the disk has just enough room", true, 82, 20, Symptom{FailedWrites, 1}},
		{"writes fail, and only the other disks are full", true, 20, 95, Symptom{FailedWrites, 1}},
		{"writes fail close to the limit", true, 83, 20, Symptom{}},
		{"writes fail at the limit", true, 85, 20, Symptom{}},
		{"writes fail on the only full disk", true, 95, 20, Symptom{FullDisk, 95}},
		{"writes fail, and all disks are full", true, 95, 95, Symptom{}},
		{"writes succeed on an almost empty disk", false, 20, 20, Symptom{}},
		{"writes succeed just above the limit", false, 86, 82, Symptom{FullDisk, 86}},
		{"the other disks are close to the limit", false, 86, 83, Symptom{}},
	} {
		tr := newTrial(3)
		tr.report(1).Unwritable = row.unwritable
		tr.report(1).DiskPercent = row.percent
		tr.report(2).DiskPercent = row.othersPercent
		tr.report(3).DiskPercent = row.othersPercent
		tr.run(5 * time.Second)
		record := tr.verdict["1"]
		if record.Symptom != row.want {
			t.Errorf("%s: symptom %+v, want %+v", row.situation, record.Symptom, row.want)
		}
		if want := row.want.Cause == FailedWrites; record.Disabled() != want {
			t.Errorf("%s: disabled is %t, want %t", row.situation, record.Disabled(), want)
		}
	}
}
