// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/archive"
)

func TestPruningBesideBackup(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	location, err := archive.Parse("file://" + t.TempDir())
	check(err)
	a, err := location.Open(nil)
	check(err)
	check(a.Create(ctx))
	put := func(stem string, kind archive.Kind, content []byte) archive.Ref {
		ref, err := putSingle(ctx, a, stem, kind, content)
		check(err)
		return ref
	}
	plan := func() *Pruning {
		p, err := PlanPruning(ctx, a, 1)
		check(err)
		return p
	}
	running, err := acquire(ctx, a, createLock)
	check(err)
	uploaded, garbage := put(stateDir, archive.State, []byte("new")), put(stateDir, archive.State, []byte("old"))
	during, outdated := plan(), plan()
	if check(during.Apply(ctx, a)); !during.Postponed || len(plan().Objects) != 2 {
		t.Fatalf("beside a backup: %+v", during)
	}

	// The backup ends between plan and deletion. Another one has crashed long ago.
	m := &Manifest{Metadata: uploaded, Groups: []Group{{Name: "g", FileBytes: 4096, State: uploaded}}}
	content, _ := json.Marshal(m)
	put(manifestDir+m.ID()+"-", archive.Manifest, content)
	running.release()
	put(locksDir+createLock+"-1000-crashed-", archive.Lock, nil)
	if check(outdated.Apply(ctx, a)); !slices.Equal(outdated.Objects, []archive.Ref{garbage}) || len(plan().Objects) > 0 {
		t.Fatalf("after the backup: %+v", outdated)
	}
	check(checkPresent(ctx, a, m))

	for deletes, want := range map[archive.Ref]bool{uploaded: true, garbage: false} {
		pruning, err := acquire(ctx, a, pruneLock, deletes)
		check(err)
		waited := false
		check(awaitPrunings(ctx, a, m, func(string) { waited = true; pruning.release() }))
		if pruning.release(); waited != want {
			t.Errorf("the backup has waited: %t", waited)
		}
	}

	running, err = acquire(ctx, a, createLock)
	check(err)
	running.written.Add(-int64(lockLife.Seconds()))
	if check(running.renew(ctx)); running.held() {
		t.Error("a lock that had expired counts as held")
	}
	running.release()
	check(a.List(ctx, locksDir, func(ref archive.Ref) { t.Errorf("%s is left", ref.Name) }))
}
