// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package javajson encodes and decodes JSON like fastjson, the Java library that
// RocketMQ uses. Keys are in alphabetical order, nulls are omitted, and map keys can
// be unquoted numbers or objects. The decoder also accepts what other clients send.
//
// There are two dialects. Bare writes {0:"a"} and {{"topic":"t"}:1}, as fastjson does
// by default. Standard writes only legal JSON.
//
// Struct tags work like in encoding/json: `json:"name"` sets the name, "-" omits a
// field, and embedded structs are flattened. Nil pointers, maps, slices and
// interfaces are omitted. Options follow after a comma: "omitempty" omits every zero
// value, such as a Java null that is "" in Go. "quoted" writes the keys of a map, and
// of maps within it, as strings even in Bare, where fastjson 2 requires it.
//
// Types can implement interfaces: [Appender] (on the value, not the pointer) and
// [Parser] encode and decode themselves, [Enum] lists the names of a Java enum, and
// [Defaulter] sets the values of missing fields. [Raw] holds JSON text unchanged.
package javajson
