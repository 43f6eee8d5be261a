// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package repository has the tests of the repository as a whole: the order of imports, decisions by the text of errors,
// the manual's links and examples, the alert rules, and the generated reference pages. "make docs" runs the tests that
// write those pages.
package repository
