// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package table_test

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
)

func TestSelectionFollowsTheTable(t *testing.T) {
	t.Parallel()
	table := nametable.New[bool]()
	table.Select(func(v *bool) bool { return *v })
	for _, name := range []string{"kept", "changed", "deleted"} {
		table.GetOrPut(name, func() *bool { return new(true) })
	}
	table.Put("changed", new(false))
	table.Delete("deleted")
	selected := table.Selected()
	before := selected.Changes()
	table.Put("other", new(false))
	table.Delete("other")
	if selected.Len() != 1 || selected.Get("kept") == nil || selected.Changes() != before {
		t.Errorf("%d selected values, and %d changes for another value", selected.Len(), selected.Changes()-before)
	}
}
