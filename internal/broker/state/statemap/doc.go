// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package statemap is the replicated map, in which a feature of the broker keeps a table. The map owns the file with its
// journal, the pages of a copy, the state records, the backup and a limit of bytes. A new table needs a statelog.Kind,
// a call of [OpenOptional] or [Open], and a call of state.State.Add with [Map.Component].
//
// The file, a record in its journal, a page and a state record all hold a [Change], in the form of the map's [Layout].
// A [Value] is a map with one entry, for a table that is always replaced as a whole.
//
// A change at the master takes effect in memory at once. If the master's term refuses its record, for example behind a
// fence, the map remembers the keys, and records them with the next change that the term accepts.
//
// Go compiles the methods of a generic type again in each package that can reach it. So [Map] only converts values, and
// the type table does the work.
//
// Topics, groups and deletions have data versions, and use package versioned instead.
//
// RocketMQ has no counterpart.
package statemap
