// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provenance

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func TestWhichReplicasOfACopyAreCopies(t *testing.T) {
	t.Parallel()
	keep := func(root, site string, empty bool) *Keeper {
		k, err := Keep(vfs.OS, root, site, empty)
		must(t, err)
		return k
	}
	for name, tt := range map[string]struct {
		masterSite, site string
		empty, led, want bool
	}{
		"an empty replica":             {empty: true, want: true},
		"a replica with data":          {},
		"a former master":              {empty: true, led: true},
		"a mirror":                     {site: "M", empty: true},
		"an empty replica of a mirror": {masterSite: "M", site: "M", empty: true, want: true},
	} {
		masterRoot, root := t.TempDir(), t.TempDir()
		must(t, DeclareCopy(vfs.OS, masterRoot))
		content, _ := keep(masterRoot, tt.masterSite, false).Page("")
		if first := keep(root, tt.site, tt.empty); tt.led {
			must(t, first.Lead())
		}
		restarted := keep(root, tt.site, false)
		must(t, restarted.Restore([][]byte{content}))
		for _, r := range []Record{restarted.Record(), open(t, root)} {
			if r.Owns(open(t, masterRoot).Token) != tt.want || r.Owns("") == tt.want || r.Blank {
				t.Errorf("%s: %+v", name, r)
			}
		}
	}
}
