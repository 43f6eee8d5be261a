// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
)

// mounts is a file system with a disk for each first element of a path.
type mounts struct{ vfs.FS }

func (mounts) Usage(path string) (vfs.Usage, error) {
	for device, name := range []string{"/data/", "/one/", "/two/"} {
		if strings.HasPrefix(filepath.ToSlash(path)+"/", name) {
			free := int64(10 * (device + 1))
			return vfs.Usage{Total: 100, Free: free, Available: free, Device: uint64(device)}, nil
		}
	}
	return vfs.Usage{}, errors.New("the disk has failed")
}

func TestPlaceOfSegments(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		logDirs string
		// want has the directory, and the size of the log's disks.
		want string
	}{
		"one disk":                   {"", "/data/store/segments 100"},
		"another directory":          {"/data/log", "/data/store/segments 100"},
		"a mount point":              {"/one", "/one/segments 100"},
		"a list":                     {"/one/a,/two/b", "/two/b/segments 200"},
		"a list on one disk":         {"/two/a,/two/b", "/two/a/segments 100"},
		"a list with a failed disk":  {"/gone/a,/one/b", "/one/b/segments 100"},
		"a list with the root's own": {"/data/a,/one/b", "/one/b/segments 200"},
		"only a failed disk":         {"/gone/a", "no disk of the log can be measured"},
	} {
		at, err := findPlace(mounts{}, &store.Config{Root: "/data/store", CommitLogDir: row.logDirs})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%s %d", at.dir, at.log.Total)
		}
		if got != row.want {
			t.Errorf("%s: got %s, want %s", situation, got, row.want)
		}
	}
}
