// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package staterecord defines the records in the journals of a broker's topics, groups, deletions and tiered objects,
// and the rules that apply them. A master sends the same records to its slaves. Package javajson encodes and decodes
// them.
//
// The broker and the commands that read its files both use this package. The type of an entry, such as the settings of
// a topic, is a type parameter. The broker passes its own structs. The commands pass maps, which keep unknown fields.
package staterecord
