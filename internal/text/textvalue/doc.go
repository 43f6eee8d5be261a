// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package textvalue parses times, durations and numbers as people type them. The commands, mqadmin, the console and its API all use
// it, so that they accept the same forms.
//
// An ambiguous form, such as 01/02/2026 or 1,000, is refused with the form to use instead. Errors do not repeat the text: the
// caller adds it, with the name of the flag or field.
package textvalue
