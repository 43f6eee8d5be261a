// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"net/netip"
	"slices"
	"time"
)

// Gains returns the ways in which u may do more than old, such as "the role admin" or "Pub on Topic:orders". If in doubt,
// it counts a change as a gain: a denial that ends is one, even if nothing allows what it has denied.
func (u *User) Gains(old *User) (gains []string) {
	if old.Role == Admin {
		return nil
	}
	if u.Role != NoRole && !old.Role.Includes(u.Role) {
		gains = append(gains, "the role "+string(u.Role))
	}
	before := newAccount(*old, time.Time{})
	for _, e := range u.Entries {
		if lacking := before.lacks(e); lacking != 0 && !e.Deny {
			gains = append(gains, lacking.String()+" on "+e.Resource.String())
		}
	}
	for _, e := range old.Entries {
		if e.Deny && !slices.ContainsFunc(u.Entries, func(other Entry) bool { return other.String() == e.String() }) {
			gains = append(gains, "the end of "+e.String())
		}
	}
	return gains
}

// lacks returns the actions of an entry that the account may not do from every address.
func (a *account) lacks(e Entry) (lacking Actions) {
	name := e.Resource.Name
	if e.Resource.Prefix {
		name += "*" // No rule names this, so only a rule with a prefix can allow it.
	}
	for action := Pub; action <= List; action <<= 1 {
		if e.Actions&action == 0 {
			continue
		}
		if r, _ := a.decideOne(need{kind: e.Resource.Kind, name: []byte(name)}, action, netip.Addr{}); !r.allows() {
			lacking |= action
		}
	}
	return lacking
}
