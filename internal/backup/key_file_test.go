// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The secrets in a backup open only with the same bytes, so these results must never change.
func TestKeysOfFiles(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("k", minKey)
	for content, want := range map[string]string{
		"\ufeff" + long + "\r\n": long,
		"\x80\x00" + long:        "\x80\x00" + long,
		"\x80\r" + long:          "\x80\n" + long,
		"\x80\r\n" + long:        "\x80\r\n" + long,
	} {
		path := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if key, err := ReadKey(path); err != nil || string(key.secret) != want {
			t.Errorf("%q: %q, %v", content, key, err)
		}
	}
}
