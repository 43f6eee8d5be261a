// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/environ"
)

func TestBackupFromTheFuture(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, now := t.Context(), time.Unix(1e9, 0)
	a, err := environ.Env{}.Archive("file://" + t.TempDir())
	check(err)
	a.Now = func() time.Time { return now }
	check(a.Create(ctx))
	state, err := putSingle(ctx, a, stateDir, archive.State, []byte("state"))
	check(err)
	put := func(age time.Duration) *Manifest {
		m := &Manifest{Began: now.Add(-age), Metadata: state, Groups: []Group{{Name: "g", FileBytes: 4096, State: state}}}
		content, err := json.Marshal(m)
		check(err)
		_, err = putSingle(ctx, a, manifestDir+m.ID()+"-", archive.Manifest, content)
		check(err)
		return m
	}
	old, future, last := put(time.Hour), put(-24*time.Hour), put(0)

	plan, err := PlanPruningByName(ctx, a, 1)
	if check(err); len(plan.Backups) != 1 || plan.Backups[0].ID != old.ID() {
		t.Errorf("pruning deletes %+v", plan.Backups)
	}
	newest, err := Newest(ctx, a, last.Identity(), 1)
	if check(err); len(newest) != 1 || !newest[0].Began.Equal(now) {
		t.Errorf("the newest is %+v", newest)
	}
	if m, err := Find(ctx, a, ""); err == nil {
		t.Errorf("%s would be restored", m.ID())
	}
	_, err = Find(ctx, a, future.ID())
	check(err)
}
