// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package yamllimit limits the memory and the time that the YAML library needs to parse a file. The limit is necessary
// because the library builds a node of about 200 bytes for every value before it returns anything, and a value can be
// as short as two bytes of text. So a file could need a hundred times its size in memory.
package yamllimit
