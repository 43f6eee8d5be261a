// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/testterm"
)

// openAgreements opens the agreements of a master, which passes its state records to record.
func openAgreements(t *testing.T, dir string, record func(change []byte)) *Agreements {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	term := testterm.New(t, nil, func(_ *statelog.Kind, change []byte) error {
		record(change)
		return nil
	})
	return OpenAgreements(statemap.Deps{Logger: slog.New(slog.DiscardHandler), FS: vfs.OS, Dir: dir, Term: term.Term}, nil)
}

func TestAgreementsReachSlavesAndTheDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	open := func(name string) *Agreements { return openAgreements(t, filepath.Join(dir, name), nil) }
	follower, copier := open("follower"), open("copier")
	master := openAgreements(t, filepath.Join(dir, "master"), func(change []byte) {
		if err := follower.Component().Apply(change, 0); err != nil {
			t.Error(err)
		}
	})
	keys := []string{"topic/$ref"}
	for i := range 16 * perRecord {
		keys = append(keys, fmt.Sprint("topic/", i))
	}
	master.update(keys, func(key string, _ *agreement) *agreement { return &agreement{Hash: hashOf([]byte(key)), Since: 7} })
	flush := func() {
		if err := errors.Join(master.Flush(), follower.Flush()); err != nil {
			t.Fatal(err)
		}
	}
	flush()
	master.update(keys[5:10], func(string, *agreement) *agreement { return nil })
	flush()
	if journal, err := os.ReadFile(filepath.Join(dir, "follower", "agreed.json.journal")); err != nil || len(journal) > 300 {
		t.Errorf("five changes have a journal of %d bytes: %v", len(journal), err)
	}
	var pages [][]byte
	for after := ""; len(pages) == 0 || after != ""; {
		var page []byte
		page, after = master.Component().Page(after)
		pages = append(pages, page)
	}
	if err := copier.Component().Restore(pages); err != nil || len(pages) < 2 {
		t.Fatalf("%d pages: %v", len(pages), err)
	}
	if err := copier.Flush(); err != nil {
		t.Fatal(err)
	}
	for name, a := range map[string]*Agreements{"records": follower, "pages and file": open("copier"), "journal": open("master"), "records and journal": open("follower")} {
		if len(a.keys()) != len(keys)-5 || !cmp.Equal(master.byKey.All(), a.byKey.All()) {
			t.Errorf("%s: %d agreements, which differ from the master's", name, len(a.keys()))
		}
	}
}
