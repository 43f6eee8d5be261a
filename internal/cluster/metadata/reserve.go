// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import "fmt"

// Reserved is the part of MaxTable, in bytes, that only users, their passwords, quotas and the CA may fill. So an
// administrator can still lock out the client that has filled the rest.
const Reserved = 1 << 20

// Kinds that package access/auth defines.
const (
	Users     Kind = "user"
	Passwords Kind = "password"
)

// Admit returns an error that wraps ErrInvalid if a change needs room that is reserved. Otherwise it returns by how many bytes the entries without
// reserved room grow. pending is the sum of these results for the changes that were admitted and are not applied yet.
//
// Admit precedes the decision, and is no part of Apply: controllers of all releases must get the same result from their log. Imports are data
// that exists already, and may use all room.
func (t *Table) Admit(c *Change, pending int) (growth int, err error) {
	for _, op := range c.Ops {
		if op.Kind == Users || op.Kind == Passwords || op.Kind == Quotas || op.Kind == Authority || (op.Quiet && !op.Delete) {
			continue
		}
		e := Entry{Kind: op.Kind, Key: op.Key, Value: op.Value}
		growth += e.size()
		if old := t.entries[e.name()]; old != nil {
			growth -= old.size()
		}
	}
	if growth > 0 && t.size+pending+growth > MaxTable-Reserved {
		return 0, fmt.Errorf("%w: it would have more than %d MiB, and the rest is reserved for users: delete topics and groups that are not used",
			ErrInvalid, (MaxTable-Reserved)>>20)
	}
	return max(growth, 0), nil
}

// Value returns the value of an entry, or nil if it does not exist. The result must not be modified.
func (t *Table) Value(kind Kind, key string) []byte {
	if e := t.entries[name{kind, key}]; e != nil {
		return e.Value
	}
	return nil
}
