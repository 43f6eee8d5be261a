// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func TestKeep(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "new", "broker.properties")
	if layer, err := LoadChanges(vfs.OS, path); err != nil || len(layer.Settings) != 0 {
		t.Fatalf("no file: %v, %v", layer, err)
	}
	for _, changes := range [][]KV{
		{{"listenPort", "1"}, {"brokerName", "中"}},
		{{"listenPort", "2"}, {"deleteWhen", "04;16"}},
	} {
		if err := SaveChanges(vfs.OS, path, changes); err != nil {
			t.Fatal(err)
		}
	}
	layer, err := LoadChanges(vfs.OS, path)
	if err != nil {
		t.Fatal(err)
	}
	want := []Setting{
		{KV{"brokerName", "中"}, path + ":3"}, {KV{"deleteWhen", "04;16"}, path + ":4"}, {KV{"listenPort", "2"}, path + ":5"},
	}
	if diff := cmp.Diff(want, layer.Settings); diff != "" || layer.Source != FromRequest {
		t.Errorf("source %s: %s", layer.Source, diff)
	}
}

// A damaged or lost file costs no change.
func TestKeptFallsBack(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "broker.properties")
	for _, port := range []string{"1", "2"} {
		if err := SaveChanges(vfs.OS, path, []KV{{"listenPort", port}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(path, make([]byte, 40), 0o600); err != nil {
		t.Fatal(err)
	}
	layer, err := LoadChanges(vfs.OS, path)
	if err != nil || len(layer.Settings) != 1 || layer.Settings[0].Value != "2" || !strings.Contains(layer.Settings[0].Where, ".bak") {
		t.Errorf("got %+v, %v", layer, err)
	}
	if b, err := os.ReadFile(path); err != nil || len(b) != 40 {
		t.Errorf("reading moved the file, which may be another process's: %v", err)
	}
	// The good generation outlives the next change.
	if err := SaveChanges(vfs.OS, path, []KV{{"brokerName", "b"}}); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if layer, err := LoadChanges(vfs.OS, path); err != nil || len(layer.Settings) != 2 || layer.Settings[1].Value != "2" {
		t.Errorf("without the file: %+v, %v", layer, err)
	}
}

func TestKeepWhereNobodyMayWrite(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := SaveChanges(vfs.OS, filepath.Join(file, "broker.properties"), []KV{{"a", "1"}}); err == nil {
		t.Error("no error")
	}
}

// An error about a setting that a request changed names the file in which it is kept.
func TestErrorsNameKeptSettings(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "broker.properties")
	if err := SaveChanges(vfs.OS, path, []KV{{"defaultTopicQueueNums", "7"}}); err != nil {
		t.Fatal(err)
	}
	layer, err := LoadChanges(vfs.OS, path)
	if err != nil {
		t.Fatal(err)
	}
	b := defaultTestBroker()
	l, err := Load([]Target{{Config: &b}}, layer)
	if err != nil {
		t.Fatal(err)
	}
	cause := errors.New("defaultTopicQueueNums=7: too many")
	want := "defaultTopicQueueNums=7: too many; defaultTopicQueueNums was changed by a request and saved in " + path + ":3: remove that line"
	if got := l.NameChangesFile(cause); got.Error() != want || !errors.Is(got, cause) {
		t.Errorf("%v, want %s", got, want)
	}
	if other := errors.New("brokerName: missing"); l.NameChangesFile(other) != other {
		t.Errorf("%v", l.NameChangesFile(other))
	}
}
