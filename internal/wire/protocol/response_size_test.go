// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

func TestFit(t *testing.T) {
	t.Parallel()
	names, table := []string{"short", "other"}, map[string][]string{"short": {"a"}, "other": {}}
	if fitting, remark := FitNames(slices.Clone(names)); !slices.Equal(fitting, names) || remark != "" {
		t.Errorf("%q, %q", fitting, remark)
	}
	if remark := FitTable(table); len(table) != 2 || remark != "" {
		t.Errorf("%v, %q", table, remark)
	}
	for i := range 30_000 { // control characters take six bytes each
		names = append(names, fmt.Sprintf("%s%d", strings.Repeat("\x01", 100), i))
	}
	for i := range 20 {
		table[fmt.Sprint("large", i)] = []string{strings.Repeat("x", 1<<20)}
	}
	fitting, remark := FitNames(names)
	if n := len(javajson.Marshal(fitting, javajson.Bare)); n > MaxBody+2 || n < MaxBody-1000 || !slices.Equal(fitting[:2], []string{"short", "other"}) ||
		!strings.Contains(remark, fmt.Sprint(30_002-len(fitting), " entries are left out")) {
		t.Errorf("%d bytes, %q, %q", n, fitting[:2], remark)
	}
	remark = FitTable(table)
	if n := len(javajson.Marshal(table, javajson.Bare)); n > MaxBody || len(table) != 2+14 || table["short"] == nil || remark == "" {
		t.Errorf("%d entries with %d bytes, %q", len(table), n, remark)
	}
}
