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

var home = Address{Host: "mq1", Port: 10911, Path: "/data"}

func serveAt(t *testing.T, root string, a Address) *Keeper {
	t.Helper()
	k, err := Keep(vfs.OS, root, "", false)
	must(t, err)
	must(t, k.ServeAt(a))
	return k
}

func TestWhichChangesOfAddressEndOwnership(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		to   Address
		owns bool
	}{
		"a restart":                    {home, true},
		"another port":                 {Address{"mq1", 20911, "/data"}, true},
		"a renamed directory":          {Address{"mq1", 10911, "/new"}, true},
		"another host":                 {Address{"test", 10911, "/data"}, false},
		"a second server on that host": {Address{"mq1", 20911, "/snapshot"}, false},
	} {
		root := t.TempDir()
		original := serveAt(t, root, home).Record()
		serveAt(t, root, row.to)
		r := serveAt(t, root, row.to).Record()
		if r.Owns("") != row.owns || r.Owns(r.Token) != row.owns || original.Owns(r.Token) != row.owns || r.Mark("id") != "id" {
			t.Errorf("%s: %+v", situation, r)
		}
		must(t, DeclareOriginal(vfs.OS, root))
		if declared := serveAt(t, root, Address{Host: "third"}).Record(); !declared.Owns("") || !declared.Owns(r.Token) {
			t.Errorf("%s: after the declaration: %+v", situation, declared)
		}
	}
}

func TestOnlyAConfirmedMasterConfirmsAReplica(t *testing.T) {
	t.Parallel()
	for _, masterHost := range []string{home.Host, "test"} {
		masterRoot, root := t.TempDir(), t.TempDir()
		serveAt(t, masterRoot, home)
		serveAt(t, root, Address{Host: "mq2"})
		content, _ := serveAt(t, masterRoot, Address{masterHost, home.Port, home.Path}).Page("")
		must(t, serveAt(t, root, Address{Host: "mq4"}).Restore([][]byte{content}))
		if r := serveAt(t, root, Address{Host: "mq4"}).Record(); r.Owns("") != (masterHost == home.Host) {
			t.Errorf("with a master at %s, the replica is %+v", masterHost, r)
		}
	}
}
