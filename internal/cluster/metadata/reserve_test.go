// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestUsersHaveReservedRoom(t *testing.T) {
	t.Parallel()
	s, n := InMemory(), 0
	for size := MaxValue - 2; size > 0; n++ {
		if _, err := s.Change(t.Context(), Put(Groups, fmt.Sprint(n), strings.Repeat("x", size))); errors.Is(err, ErrInvalid) {
			size /= 2
		} else if err != nil {
			t.Fatal(err)
		}
	}
	for _, kind := range []Kind{Users, Passwords, Quotas} {
		change(t, s, Put(kind, "shop", strings.Repeat("x", MaxValue-2)))
	}
	change(t, s, Delete(Groups, "0"))

	var empty Table
	if _, err := empty.Admit(&Change{Ops: []Op{Put(Groups, "g", "x")}}, MaxTable-Reserved); !errors.Is(err, ErrInvalid) {
		t.Errorf("changes that are not applied yet do not count: %v", err)
	}
}
