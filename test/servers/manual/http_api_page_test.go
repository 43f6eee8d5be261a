// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package manual_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops"
)

// To update the page after a change: make docs
func TestHTTPAPIPageIsCurrent(t *testing.T) {
	t.Parallel()
	operations := slices.SortedFunc(slices.Values(ops.Operations()), func(a, b *api.Operation) int {
		return cmp.Or(strings.Compare(a.Path, b.Path), strings.Compare(a.Method, b.Method))
	})
	var table strings.Builder
	table.WriteString("| Method and path | Purpose | Role |\n|---|---|---|\n")
	for _, o := range operations {
		fmt.Fprintf(&table, "| `%s %s` | %s | %s |\n", o.Method, o.Path, o.Action, o.Needs)
	}
	checkPage(t, "../../../docs/reference/http-api.md", table.String())
}
