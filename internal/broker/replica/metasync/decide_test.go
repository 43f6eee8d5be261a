// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

import "testing"

func TestDecide(t *testing.T) {
	t.Parallel()
	a, b, c := []byte("a"), []byte("b"), []byte("c")
	onA := &agreement{Hash: hashOf(a), DeletedAt: 10, Since: 100}
	removed := &agreement{DeletedAt: 10, Since: 100, Removed: true}
	for name, tt := range map[string]struct {
		sides
		want action
	}{
		"nothing has changed":                        {sides{local: a, desired: a, deletedAt: 10, agreed: onA}, agree},
		"changed for the cluster":                    {sides{local: a, desired: b, deletedAt: 10, agreed: onA}, take},
		"changed at this broker":                     {sides{local: b, desired: a, deletedAt: 10, agreed: onA}, report},
		"changed on both sides":                      {sides{local: b, desired: c, deletedAt: 10, agreed: onA}, report},
		"new in the cluster":                         {sides{desired: a}, take},
		"created by use":                             {sides{local: a}, report},
		"created by use as the definition arrived":   {sides{local: a, desired: b}, take},
		"differs at an import":                       {sides{local: a, desired: b, importing: true}, report},
		"the controllers have lost it":               {sides{local: a, agreed: onA}, report},
		"the broker has lost it":                     {sides{desired: a, deletedAt: 10, agreed: onA}, take},
		"deleted at this broker":                     {sides{desired: a, deletedAt: 10, agreed: removed}, reportRemoval},
		"deleted at this broker, and used again":     {sides{local: b, since: 200, desired: a, deletedAt: 10, agreed: removed}, report},
		"deleted on both sides":                      {sides{deletedAt: 11, agreed: removed}, forget},
		"deleted on both sides, and defined again":   {sides{desired: a, deletedAt: 11, agreed: removed}, take},
		"deleted in the cluster":                     {sides{local: a, since: 100, deletedAt: 11, agreed: onA}, remove},
		"deleted and defined again in the same way":  {sides{local: a, since: 100, desired: a, deletedAt: 11, agreed: onA}, remove},
		"the last master deleted it, and it is used": {sides{local: a, since: 200, deletedAt: 11, agreed: onA}, report},
		"a deletion of what was never agreed on":     {sides{local: a, deletedAt: 11}, report},
		"deleted in another cluster":                 {sides{local: a, since: 100, deletedAt: 11, agreed: onA, foreign: true}, report},
		"defined in another cluster":                 {sides{local: a, desired: b, deletedAt: 10, agreed: onA, foreign: true}, report},
		"an older definition, after a recovery":      {sides{local: a, desired: b, deletedAt: 10, agreed: onA, outdated: true}, report},
		"an older deletion, after a recovery":        {sides{local: a, since: 100, deletedAt: 9, agreed: onA}, report},
	} {
		if got := tt.decide(); got != tt.want {
			t.Errorf("%s: got action %d, want %d", name, got, tt.want)
		}
	}
}
