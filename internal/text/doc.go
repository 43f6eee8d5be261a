// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package text has no code. It holds the tests of those packages in this folder that have few tests and need no private
// names, because one program links faster than several.
package text
