// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"fmt"
	"testing"
	"time"
)

func TestEndOfTheClustersCA(t *testing.T) {
	t.Parallel()
	for days, want := range map[int]string{181: "", 179: "notice", 29: "warning", -1: "warning"} {
		report := Report{AuthorityEnd: time.Now().Add(time.Duration(days) * 24 * time.Hour)}
		got := ""
		for _, f := range Of(Status(&Facts{Reports: []Report{report, report, {}}}, time.Now()), Certificate) {
			got += fmt.Sprint(f.Severity)
		}
		if got != want {
			t.Errorf("%d days before the end, the findings are %q, want %q", days, got, want)
		}
	}
}
