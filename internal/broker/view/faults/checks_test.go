// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package faults

import (
	"os"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
)

func TestFaultsOfTheDisk(t *testing.T) {
	t.Parallel()
	healthy := broker{info: &store.Info{}}
	if found := append(spaceNotFreed(t.Context(), healthy), fewInodes(t.Context(), healthy)...); len(found) > 0 {
		t.Errorf("a healthy disk has the faults %+v", found)
	}
	ill := broker{info: &store.Info{CannotFree: true, FewInodes: &vfs.Usage{Inodes: 1000}}}
	if found := spaceNotFreed(t.Context(), ill); len(found) != 1 || !strings.Contains(found[0].Cause.String(), "keeps deleted files") {
		t.Errorf("a disk that frees no space has the faults %+v", found)
	}
	if found := fewInodes(t.Context(), ill); len(found) != 1 || !strings.Contains(found[0].Cause.String(), "has 0 free inodes") {
		t.Errorf("a disk without inodes has the faults %+v", found)
	}
}

func TestRemedyForALossyFailover(t *testing.T) {
	t.Parallel()
	for lossy, want := range map[role.LossyFailover]string{
		{Copies: 1, Size: 2}: "config set inSyncReplicas=2",
		{Copies: 1, Size: 3}: "config set inSyncReplicas=2",
		{Copies: 2, Size: 6}: "config set inSyncReplicas=4",
		{Copies: 2, Size: 0}: "cluster upgrade finish --help",
	} {
		if got := ofLossyFailover(lossy).Command; got != want {
			t.Errorf("%+v: the command is %q, want %q", lossy, got, want)
		}
	}
}

func TestManualHasEachKind(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/operate/on-call.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range Kinds() {
		if !strings.Contains(string(page), "\n| `"+kind+"` |") {
			t.Errorf("the manual has no entry for %s", kind)
		}
	}
}
