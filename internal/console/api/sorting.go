// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"cmp"
	"slices"
)

// These are the directions of an order.
const (
	Ascending  = "asc"
	Descending = "desc"
)

// Ordering is the direction in which a list is sorted. It belongs beside a parameter "sort", whose tag enum has the
// keys of the list's columns. If a page has several lists, a key begins with the id of the list's element and a dot.
type Ordering struct {
	Order string `json:"order" enum:"asc|desc" doc:"direction of the order; default: asc for texts, and desc for amounts and past times"`
}

// Column is a value by which rows can be sorted.
type Column[T any] struct {
	key     string
	usual   string // the direction if the request names none
	compare func(a, b T) int
}

// LowestFirst returns a column that is usually sorted in ascending order, such as a name.
func LowestFirst[T any, V cmp.Ordered](key string, value func(T) V) Column[T] {
	return Column[T]{key, Ascending, func(a, b T) int { return cmp.Compare(value(a), value(b)) }}
}

// HighestFirst returns a column that is usually sorted in descending order, such as an amount.
func HighestFirst[T any, V cmp.Ordered](key string, value func(T) V) Column[T] {
	column := LowestFirst(key, value)
	column.usual = Descending
	return column
}

// Heading is the state of a column on a page.
type Heading struct {
	Sorted string // the direction in which the list is sorted by this column, or ""
	Next   string // the direction that a click selects
}

// Sort sorts the rows by the column with a key, if there is one. Equal rows keep their order. Call it before PageOf, so
// that it sorts the whole list. It also adds the columns to c.Headings, which makes links of their headings.
func Sort[T any](c *Call, rows []T, key string, o Ordering, columns ...Column[T]) {
	if c.Headings == nil {
		c.Headings = map[string]Heading{}
	}
	for _, column := range columns {
		switch {
		case column.key != key:
			c.Headings[column.key] = Heading{Next: column.usual}
		case cmp.Or(o.Order, column.usual) == Ascending:
			c.Headings[key] = Heading{Sorted: Ascending, Next: Descending}
			slices.SortStableFunc(rows, column.compare)
		default:
			c.Headings[key] = Heading{Sorted: Descending, Next: Ascending}
			slices.SortStableFunc(rows, func(a, b T) int { return column.compare(b, a) })
		}
	}
}
