// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package errorpattern groups error texts that differ only in ids, such as the failure reasons of dead letters.
//
// The pattern of a text is the text with <*> in place of each id. For example, "order 17 not found" has the pattern
// "order <*> not found". Ids are recognized by their form, not by comparing texts with each other. So a text always has
// the same pattern, and the pattern can be used as a filter to find the text again.
package errorpattern
