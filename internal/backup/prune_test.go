// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/environ"
)

func TestLastCompleteBackupIsNotPruned(t *testing.T) {
	t.Parallel()
	complete, damaged := &Manifest{Groups: []Group{{}}}, &Manifest{Groups: []Group{{Lost: []string{"a message"}}}}
	if replaced(complete, []Listed{{Manifest: damaged}}, 1, sameName) {
		t.Error("a backup that lacks messages replaces a complete one")
	}
	if !replaced(complete, []Listed{{Manifest: damaged}, {Manifest: complete}}, 1, sameName) {
		t.Error("a complete backup does not replace an older one")
	}
}

func TestPruningSparesWhatItDoesNotKnow(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	ctx, dir := t.Context(), t.TempDir()
	a, err := environ.Env{}.Archive("file://" + dir)
	check(err)
	check(a.Create(ctx))
	garbage, err := putSingle(ctx, a, stateDir, archive.State, nil)
	check(errors.Join(err, os.WriteFile(filepath.Join(dir, stateDir, "notes"), nil, 0o600)))
	p, err := PlanPruning(ctx, a, 1)
	if check(err); !slices.Equal(p.Objects, []archive.Ref{garbage}) {
		t.Errorf("beside a file of somebody else, the plan deletes %v", p.Objects)
	}
	_, err = putSingle(ctx, a, manifestDir+new(Manifest).ID()+"-", archive.Manifest, []byte("{"))
	check(err)
	if p, err := PlanPruning(ctx, a, 1); err == nil {
		t.Errorf("beside an unreadable manifest, the plan deletes %v", p.Objects)
	}
}
