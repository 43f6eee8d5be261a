// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package staterecord

import (
	"cmp"
	"slices"
	"sort"
)

// Catalog is a change of tiered.json, or the whole file. E is the end of a queue, and O is an object in the archive.
type Catalog[E, O any] struct {
	Place  string               `json:"place"`
	Number int64                `json:"number"` // of the newest object
	Topics []CatalogTopic[E, O] `json:"topics,omitempty"`
	Spared []int64              `json:"spared,omitempty"` // numbers of objects that are never deleted
}

// CatalogTopic is the change of one topic in a Catalog.
type CatalogTopic[E, O any] struct {
	Name    string `json:"name"`
	Deleted bool   `json:"deleted"`
	Expired int64  `json:"expired"` // the objects up to this number are removed
	Last    int64  `json:"last"`    // physical offset of the newest record that was uploaded
	Ends    []E    `json:"ends"`
	Objects []O    `json:"objects,omitempty"`
}

// Follows reports whether the objects of the change are in order, and follow all objects in a sorted list.
func (t *CatalogTopic[E, O]) Follows(objects []O, number func(O) int64) bool {
	last := int64(0)
	if n := len(objects); n > 0 {
		last = number(objects[n-1])
	}
	for _, o := range t.Objects {
		if number(o) <= last {
			return false
		}
		last = number(o)
	}
	return true
}

// MergeObjects returns the objects of the topic after the change. Both lists are sorted by number. Like append,
// MergeObjects may use the spare capacity of objects, but leaves its elements unchanged.
func (t *CatalogTopic[E, O]) MergeObjects(objects []O, number func(O) int64) []O {
	if t.Follows(objects, number) {
		objects = append(objects, t.Objects...)
	} else {
		objects = slices.Concat(t.Objects, objects)
		slices.SortStableFunc(objects, func(x, y O) int { return cmp.Compare(number(x), number(y)) })
		objects = slices.CompactFunc(objects, func(x, y O) bool { return number(x) == number(y) })
	}
	kept := sort.Search(len(objects), func(i int) bool { return number(objects[i]) > t.Expired })
	return objects[kept:]
}
