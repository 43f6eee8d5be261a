// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/console/shared"
)

func TestJobsAreListedInTheirNamespace(t *testing.T) {
	t.Parallel()
	r := start(t)
	state := jobState{ID: "7", Group: "prod%billing"}
	for range keptFailures { // These exceed the size of an entry.
		state.Failures = append(state.Failures, strings.Repeat("x", 4000))
	}
	eventually(t, "the job of another server is stored", func() bool {
		return r.console.shared.Publish(t.Context(), shared.Report{ID: state.ID, State: state.encode()}, false) == nil
	})
	for name, want := range map[string]int{"": 1, "prod": 1, "test": 0} {
		var list deadLetterList
		r.must("GET", "/dead-letters?namespace="+name, nil, &list)
		if len(list.Jobs) != want {
			t.Errorf("namespace %q has %d jobs, want %d", name, len(list.Jobs), want)
		}
	}
}
