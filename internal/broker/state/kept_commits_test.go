// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"maps"
	"testing"
	"testing/synctest"
)

func TestWaitingCommitsAreLimited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var commits keptCommits
		answers := map[error]int{}
		answer := func(err error) { answers[err]++ }
		for i := range maxKeptCommits {
			if !commits.add(answer) {
				t.Fatalf("commit %d may not wait", i)
			}
		}
		if commits.add(answer) {
			t.Fatal("a commit above the limit may wait")
		}

		commits.finish(nil, commits.list()...)
		if !commits.add(answer) {
			t.Fatal("a commit may not wait after the others were answered")
		}
		synctest.Sleep(keptCommitTimeout)
		want := map[error]int{nil: maxKeptCommits, errOnlyKept: 1}
		if !maps.Equal(answers, want) {
			t.Errorf("got the answers %v, want %v", answers, want)
		}
	})
}
