// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package textvalue parses times, durations and numbers in the forms in which people type them. Goddard's command line,
// mqadmin, the console and its API all use this package, so they accept the same forms.
//
// An ambiguous form, such as 01/02/2026 or 1,000, is refused with an error that shows the form to use instead.
// Errors do not quote the input. The caller adds the input, together with the name of the flag or field.
package textvalue
