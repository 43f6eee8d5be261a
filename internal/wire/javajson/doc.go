// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package javajson encodes and decodes JSON like fastjson, the Java library that RocketMQ uses. Keys are in
// alphabetical order, nulls are omitted, and map keys can be unquoted numbers or objects. The decoder also accepts the
// JSON of clients that do not use fastjson.
//
// The encoder has two dialects, which differ mainly in how they write map keys:
//   - Standard writes only valid JSON, so every key is a quoted string.
//   - Bare writes keys that are numbers or objects without quotes, as fastjson does by default. An example with a
//     number as the key is {0:"a"}. An example with an object as the key is {{"topic":"t"}:1}.
//
// Struct tags work as in encoding/json: `json:"name"` sets the name, "-" omits a field, and embedded structs are
// flattened. Nil pointers, maps, slices and interfaces are omitted.
//
// A struct tag can have these options after a comma:
//   - "omitempty" omits the field if it has its zero value. Use it, for example, for a string that is null in Java
//     and "" in Go.
//   - "quoted" writes the keys of a map and its nested maps as quoted strings, even in the dialect Bare. Use it where
//     fastjson 2 cannot read unquoted keys. An example is the field hostedQueues of a static topic's queue mapping.
//
// A type can control its own encoding by implementing these interfaces:
//   - [Appender] encodes the value. Its method must have a value receiver, not a pointer receiver.
//   - [Parser] decodes the value.
//   - [Enum] lists the names of a Java enum.
//   - [Defaulter] sets the values of fields that are missing in the input.
//
// The type [Raw] holds JSON text unchanged.
package javajson
