// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestOutdatedOtherFileIsNotUsedLater(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	off, on := options(dir), options(dir)
	off.Before = filepath.Join(dir, "lmqConsumerOffset.json")
	on.Path, on.Before, on.LMQ = off.Before, off.Path, true
	for path, offset := range map[string]string{off.Path + ".bak": "1", off.Path: "2", on.Path: "3"} {
		must(t, os.WriteFile(path, []byte(`{"offsetTable":{"T@G":{0:`+offset+`}}}`), 0o644))
	}
	must(t, os.Chtimes(off.Path, time.Time{}, time.Now().Add(-time.Hour)))
	open(t, off) // leaves the newer file alone
	for _, o := range []Options{on, off, on} {
		if got, _ := open(t, o).Query("T", "G", 0); got != 3 {
			t.Errorf("LMQ %t: offset %d, want 3", o.LMQ, got)
		}
	}
}
