// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package errorpattern groups error texts that differ only in ids, such as the failure reasons of dead letters.
//
// The pattern of a text is the text with <*> in place of each id. The pattern depends on no other text, so it can also
// be used as a filter.
package errorpattern
