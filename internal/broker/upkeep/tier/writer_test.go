// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/provenance"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func TestWhoMayDeleteTheObjectOfACopy(t *testing.T) {
	t.Parallel()
	const place = "tier/g-x/"
	newCopy := func() *provenance.Keeper {
		root := t.TempDir()
		declared := provenance.DeclareCopy(vfs.OS, root)
		k, err := provenance.Keep(vfs.OS, root, "", false)
		if declared != nil || err != nil {
			t.Fatal(declared, err)
		}
		return k
	}
	writer := &Tier{d: Deps{Provenance: newCopy()}}
	name := writer.objectStem(place, "t", 19) + strings.Repeat("0", 32)
	for who, tt := range map[string]struct {
		d     Deps
		place string
		want  bool
	}{
		"the copy":           {writer.d, place, true},
		"the original":       {Deps{}, place, false},
		"another copy":       {Deps{Provenance: newCopy()}, place, false},
		"a mirror":           {Deps{Site: "M"}, place, true},
		"a restored cluster": {Deps{}, "tier/g-y/", true},
	} {
		if number, own := (&Tier{d: tt.d}).ownObject(tt.place, name); number != 19 || own != tt.want {
			t.Errorf("%s: number %d, may delete: %t", who, number, own)
		}
	}
}
