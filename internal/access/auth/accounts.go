// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"hash/maphash"
	"maps"
)

// accounts maps names to accounts. A copy shares the parts with the original, and a change replaces only the parts that it touches.
type accounts [256]map[string]*account

var accountSeed = maphash.MakeSeed()

func partOf(name []byte) uint8 { return uint8(maphash.Bytes(accountSeed, name)) }

// get returns an account, or nil.
func (all *accounts) get(name []byte) *account { return all[partOf(name)][string(name)] }

// replace stores accounts by name, and removes those that are nil.
func (all *accounts) replace(changed map[string]*account) {
	var copied [len(all)]bool
	for name, a := range changed {
		i := partOf([]byte(name))
		if !copied[i] {
			part := make(map[string]*account, len(all[i])+1)
			maps.Copy(part, all[i])
			all[i], copied[i] = part, true
		}
		if all[i][name] = a; a == nil {
			delete(all[i], name)
		}
	}
}

// each iterates over the accounts in any order.
func (all *accounts) each(yield func(*account) bool) {
	for _, part := range all {
		for _, a := range part {
			if !yield(a) {
				return
			}
		}
	}
}
