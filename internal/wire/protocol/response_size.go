// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// MaxBody is the maximum size of the body of a response, in bytes: a frame has 16 MiB, some of them for the header.
const MaxBody = 15 << 20

// MaxListText is the number of bytes from clients (ids, keys, names) in a list that is sent in parts. In JSON each can become 6, and in
// an id that is part of a handle 8: then the list still fits into MaxBody.
const MaxListText = 1 << 20

// FitNames removes the longest names if a JSON list of all names would be larger than MaxBody: clients can create names, and
// tools must still be able to read the list. remark says how many names are missing, or is "".
func FitNames(names []string) (fitting []string, remark string) {
	dropped := largest(names, func(name string) int { return len(javajson.Marshal(name, javajson.Bare)) + len(",") })
	if len(dropped) == 0 {
		return names, ""
	}
	return slices.DeleteFunc(names, func(name string) bool { return dropped[name] }), leftOut(len(dropped))
}

// FitTable removes the largest entries of a table if all of them would be larger than MaxBody as JSON. remark says how many
// are missing, or is "".
func FitTable[V any](table map[string]V) (remark string) {
	dropped := largest(slices.Collect(maps.Keys(table)), func(key string) int {
		return len(javajson.Marshal(map[string]V{key: table[key]}, javajson.Bare))
	})
	for key := range dropped {
		delete(table, key)
	}
	return leftOut(len(dropped))
}

// largest returns the largest items that have to go so that the others fit into MaxBody.
func largest(items []string, size func(string) int) map[string]bool {
	type item struct {
		name string
		size int
	}
	all, total := make([]item, len(items)), 0
	for i, name := range items {
		all[i] = item{name, size(name)}
		total += all[i].size
	}
	if total <= MaxBody {
		return nil
	}
	slices.SortFunc(all, func(a, b item) int { return cmp.Or(cmp.Compare(b.size, a.size), cmp.Compare(b.name, a.name)) })
	dropped := map[string]bool{}
	for _, i := range all {
		if total <= MaxBody {
			break
		}
		total -= i.size
		dropped[i.name] = true
	}
	return dropped
}

func leftOut(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("%d entries are left out, the largest ones: all of them do not fit into a response", n)
}
