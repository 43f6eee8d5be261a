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

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func TestAgreementsReachSlavesAndTheDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	open := func(name string) *Agreements {
		return OpenAgreements(vfs.OS, filepath.Join(dir, name), slog.New(slog.DiscardHandler), nil)
	}
	master, follower, copier := open("master"), open("follower"), open("copier")
	record := func(change []byte) {
		if err := follower.Apply(change, 0); err != nil {
			t.Error(err)
		}
	}
	keys := []string{"topic/$ref"}
	for i := range 11 * perRecord {
		keys = append(keys, fmt.Sprint("topic/", i))
	}
	master.update(keys, func(key string, _ *agreement) *agreement { return &agreement{Hash: hashOf([]byte(key)), Since: 7} }, record)
	flush := func() {
		if err := errors.Join(master.Flush(), follower.Flush()); err != nil {
			t.Fatal(err)
		}
	}
	flush()
	master.update(keys[5:10], func(string, *agreement) *agreement { return nil }, record)
	flush()
	if journal, err := os.ReadFile(filepath.Join(dir, "follower.journal")); err != nil || len(journal) > 300 {
		t.Errorf("five changes have a journal of %d bytes: %v", len(journal), err)
	}
	var pages [][]byte
	for after := ""; len(pages) == 0 || after != ""; {
		var page []byte
		page, after = master.Page(after)
		pages = append(pages, page)
	}
	if err := copier.Restore(pages); err != nil || len(pages) < 2 {
		t.Fatalf("%d pages: %v", len(pages), err)
	}
	if err := copier.Flush(); err != nil {
		t.Fatal(err)
	}
	for name, a := range map[string]*Agreements{"records": follower, "pages and file": open("copier"), "journal": open("master"), "records and journal": open("follower")} {
		if len(a.byKey) != len(keys)-5 || !cmp.Equal(master.byKey, a.byKey) {
			t.Errorf("%s: %d agreements, which differ from the master's", name, len(a.byKey))
		}
	}
}
