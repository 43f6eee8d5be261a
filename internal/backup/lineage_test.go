// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestRestoreNeedsAChoiceBetweenClusters(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		backups string // NAME/CLUSTER/STORE of each backup
		want    []int
	}{
		"one server":                          {"n//a n//a", []int{1, 1}},
		"a start with an empty disk":          {"n//a n//a n//b", []int{1, 1, 2}},
		"two clusters in turn":                {"n/C/a n/D/b n/C/c", []int{1, 2, 1}},
		"a server has become a cluster":       {"n//a n/C/a n/C/b", []int{1, 1, 1}},
		"a restored server":                   {"n//a n//b n//restored-c", []int{1, 2, 3}},
		"a restored copy beside the original": {"n//a n//restored-b n//a", []int{1, 2, 1}},
		"an upgrade":                          {"n// n/C/a", []int{0, 1}},
		"other names":                         {"n//a o//b", []int{1, 1}},
	} {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		location, err := archive.Parse("file://" + t.TempDir())
		must(err)
		a, err := location.Open(os.Getenv)
		must(err)
		must(a.Create(t.Context()))
		for i, text := range strings.Fields(tt.backups) {
			ids := strings.Split(text, "/")
			m := &Manifest{Began: time.Unix(int64(i), 0), Cluster: ids[0],
				Groups: []Group{{Name: "g", FileBytes: 4096, Origin: protocol.BackupOrigin{Cluster: ids[1], Store: ids[2]}}}}
			content, err := json.Marshal(m)
			must(err)
			_, err = putSingle(t.Context(), a, manifestDir+m.ID()+"-", archive.Manifest, content)
			must(err)
		}
		list, err := List(t.Context(), a)
		must(err)
		if got := Lineages(list); !slices.Equal(got, tt.want) {
			t.Errorf("%s: origins %v, want %v", name, got, tt.want)
		}
		_, err = FindForRestore(t.Context(), a, "")
		if slices.Max(tt.want) != 2 {
			must(err)
		} else if err == nil || !strings.Contains(err.Error(), "--id "+list[1].ID) || !strings.Contains(err.Error(), "--id "+list[2].ID) {
			t.Errorf("%s: the error does not name the choice: %v", name, err)
		}
		_, err = FindForRestore(t.Context(), a, list[0].ID)
		must(err)
	}
}
