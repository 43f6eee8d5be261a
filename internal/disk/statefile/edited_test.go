// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func TestFileSavedByAnEditorIsNotReplacedByItsBackup(t *testing.T) {
	t.Parallel()
	for _, edited := range []string{"\ufeff[2]", "\xff\xfe[\x002\x00]\x00"} {
		path := filepath.Join(t.TempDir(), "topics.json")
		for name, text := range map[string]string{path: edited, path + backupSuffix: "[1]"} {
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var got [1]int
		if from, err := Load(vfs.OS, path, func(b []byte) error { return json.Unmarshal(b, &got) }); err != nil || from != path || got[0] != 2 {
			t.Errorf("%q: %v from %s, %v", edited, got, from, err)
		}
	}
}
