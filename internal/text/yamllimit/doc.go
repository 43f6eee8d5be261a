// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package yamllimit bounds the memory and the time that the YAML library needs for a file. The library builds a node of about 200 bytes for
// each value before its caller sees any, and a value can be two bytes of text.
package yamllimit
