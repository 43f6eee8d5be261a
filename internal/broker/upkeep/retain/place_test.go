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
		logDirs  string
		finished bool
		// want has the directory, the size of the log's disks, and the result of away.
		want string
	}{
		"one disk":                   {"", true, "/data/store/segments 100 false"},
		"another directory":          {"/data/log", true, "/data/store/segments 100 false"},
		"a mount point":              {"/one", true, "/one/segments 100 false"},
		"an unfinished upgrade":      {"/one", false, "/data/store/segments 100 true"},
		"a list":                     {"/one/a,/two/b", true, "/two/b/segments 200 false"},
		"a list on one disk":         {"/two/a,/two/b", true, "/two/a/segments 100 false"},
		"a list with a failed disk":  {"/gone/a,/one/b", true, "/one/b/segments 100 false"},
		"a list with the root's own": {"/data/a,/one/b", false, "/data/store/segments 200 false"},
		"only a failed disk":         {"/gone/a", true, "no disk of the log can be measured"},
	} {
		at, err := findPlace(mounts{}, &store.Config{Root: "/data/store", CommitLogDir: row.logDirs}, row.finished)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%s %d %t", at.dir, at.log.Total, at.away())
		}
		if got != row.want {
			t.Errorf("%s: got %s, want %s", situation, got, row.want)
		}
	}
}
