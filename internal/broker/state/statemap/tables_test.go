// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statemap_test

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/consume/coordinate"
	"github.com/goddard-mq/goddard/internal/broker/consume/rollout/memory"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/replica/cutover"
	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/purge"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // makes tests independent of how full the disk is
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantBytes(t *testing.T, what string, got []byte, want string) {
	t.Helper()
	if string(got) != want {
		t.Errorf("%s is %.300s, want %.300s", what, got, want)
	}
}

// openTable opens the table whose file is /config/<name>.json.
func openTable(t *testing.T, disk vfs.FS, name string) (c *state.Component, err error) {
	s := newState(t)
	builtIn := len(s.Probe().Components())
	d := newLog(t, nil).deps(disk)
	switch name {
	case "cutover", "lostTails":
		_, err = cutover.Open(cutover.Deps{Logger: d.Logger, FS: disk, Root: "/", State: s})
	case "subgroups":
		_, err = subgroup.Open(subgroup.Deps{Logger: d.Logger, FS: disk, Root: "/", State: s})
	case "purges":
		_, err = purge.Open(purge.Deps{Logger: d.Logger, FS: disk, Root: "/", State: s, Store: openStore(t)})
	case "agreed":
		s.Add(metasync.OpenAgreements(d, nil).Component())
	case "coordinatedGroups":
		s.Add(coordinate.OpenSaved(d).Component())
	case "offsetNotes":
		s.Add(coordinate.OpenNotes(d).Component())
	case "filterRollouts":
		s.Add(memory.Open(d).Component(nil))
	}
	if name == "lostTails" { // It follows the fence.
		builtIn++
	}
	if err != nil {
		return nil, err
	}
	return s.Probe().Components()[builtIn], nil
}

func newState(t *testing.T) *state.State {
	disk := faultfs.NewDisk()
	noError(t, vfs.CreateDir(disk, "/config"))
	logger := slog.New(slog.DiscardHandler)
	topics, err := topic.Open(topic.Options{FS: disk, Path: "/config/topics.json", Logger: logger, Cluster: "C", Broker: "a"})
	noError(t, err)
	groups, err := group.Open(group.Options{FS: disk, Path: "/config/groups.json", Logger: logger})
	noError(t, err)
	t.Cleanup(func() { noError(t, errors.Join(topics.Close(), groups.Close())) })
	offsets, err := offset.Open(offset.Options{FS: disk, Path: "/config/offsets.json", Logger: logger})
	noError(t, err)
	return state.New(state.Deps{Logger: logger, Topics: topics, Groups: groups, Offsets: offsets, Modes: new(group.Modes), Locks: new(group.Locks)})
}

func openStore(t *testing.T) *store.Store {
	cfg := store.DefaultConfig()
	cfg.Root = "/data"
	cfg.LogFileBytes, cfg.QueueFileBytes = 1<<20, 20*1000
	cfg.Files.TailBytes, cfg.Files.AheadBytes = 1<<20, 64<<10
	cfg.Index.Enable = false
	st, err := store.Open(t.Context(), cfg, store.Deps{FS: faultfs.NewDisk(), Logger: slog.New(slog.DiscardHandler)})
	noError(t, err)
	t.Cleanup(func() { noError(t, st.Close()) })
	return st
}

func TestFilesOfSmallTables(t *testing.T) {
	t.Parallel()
	const (
		fenced   = `{"fencedFor":{"nameServers":["a:1"],"token":2}}`
		promoted = `{"fencedFor":{},"promotions":[{"at":1,"copiedUntil":3,"id":"p","time":2}]}`
		lane     = `{"base":"G","data":"x","kind":"lane","name":"a","start":1}`
		member   = `{"base":"G","kind":"member","name":"b","removing":true,"start":2}`
	)
	for name, row := range map[string]struct{ first, change, merged, withoutPages string }{
		"cutover": {first: fenced, change: promoted, merged: promoted, withoutPages: fenced},
		"purges": {
			first:        `{"A":{"keptFrom":{"0":2},"position":7},"B":{"position":8}}`,
			change:       `{"A":{"position":6},"B":{"position":0},"C":{"position":9}}`,
			merged:       `{"A":{"keptFrom":{"0":2},"position":7},"C":{"position":9}}`,
			withoutPages: `{}`,
		},
		"subgroups": {
			first:        `{"subgroups":[` + member + `]}`,
			change:       `{"subgroups":[` + lane + `]}`,
			merged:       `{"subgroups":[` + lane + `,` + member + `]}`,
			withoutPages: `{}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk := faultfs.NewDisk()
			path := "/config/" + name + ".json"
			c, err := openTable(t, disk, name)
			noError(t, err)
			wantSaved := func(want string) {
				t.Helper()
				noError(t, c.Flush())
				file, err := vfs.ReadFile(disk, path)
				noError(t, err)
				wantBytes(t, "the file", file, want)
				page, _ := c.Page("")
				wantBytes(t, "the page", page, want)
			}

			// The directory is missing, so Flush fails if it writes. An empty table needs no file.
			empty, _ := c.Page("")
			noError(t, c.Restore([][]byte{empty}))
			noError(t, c.Flush())
			noError(t, c.Apply([]byte(row.first), 0))
			if err := c.Flush(); !errors.Is(err, fs.ErrNotExist) {
				t.Fatalf("Flush without a directory: %v", err)
			}
			noError(t, vfs.CreateDir(disk, "/config"))
			wantSaved(row.first)

			noError(t, c.Apply([]byte(row.change), 0))
			wantSaved(row.merged)
			if c.Apply([]byte("{"), 0) == nil || c.Restore([][]byte{[]byte("{")}) == nil {
				t.Error("a damaged record or page is accepted")
			}
			wantSaved(row.merged)
			c, err = openTable(t, disk, name)
			noError(t, err)
			wantSaved(row.merged)

			// The backup still has the first content, because an unchanged table is not written again.
			noError(t, vfs.WriteFile(disk, path, []byte("{")))
			c, err = openTable(t, disk, name)
			noError(t, err)
			page, _ := c.Page("")
			wantBytes(t, "the table from the backup", page, row.first)
			noError(t, c.Restore(nil))
			page, _ = c.Page("")
			wantBytes(t, "the table after a copy without pages", page, row.withoutPages)
			noError(t, c.Restore([][]byte{empty}))
			wantSaved(string(empty))

			noError(t, vfs.WriteFile(disk, path, []byte("{")))
			noError(t, vfs.WriteFile(disk, path+".bak", []byte("{")))
			if _, err := openTable(t, disk, name); err == nil {
				t.Error("the table opens although its file and its backup are damaged")
			}
		})
	}
}

func TestPagesOfSmallTables(t *testing.T) {
	t.Parallel()
	purges := func(prefix string, count int) string {
		var entries []string
		for i := range count {
			entries = append(entries, fmt.Sprintf(`"%s%05d":{"keptFrom":{"0":2},"position":1}`, prefix, i))
		}
		return "{" + strings.Join(entries, ",") + "}"
	}
	subgroups := func(name string) string {
		data := strings.Repeat("x", 1<<20-2)
		return fmt.Sprintf(`{"subgroups":[{"base":"G","data":%q,"kind":"lane","name":%q,"start":1}]}`, data, name)
	}
	for name, want := range map[string][]struct{ page, next string }{
		"purges":    {{purges("a", 12_633), "a12632"}, {purges("b", 10_000), ""}},
		"subgroups": {{subgroups("a"), "a"}, {subgroups("b"), ""}},
	} {
		c, err := openTable(t, faultfs.NewDisk(), name)
		noError(t, err)
		noError(t, c.Restore([][]byte{[]byte(want[0].page), []byte(want[1].page)}))
		after := ""
		for _, w := range want {
			page, next := c.Page(after)
			wantBytes(t, "a page of "+name, page, w.page)
			if next != w.next {
				t.Errorf("the page of %s after %q ends at %q, want %q", name, after, next, w.next)
			}
			after = next
		}
	}
}
