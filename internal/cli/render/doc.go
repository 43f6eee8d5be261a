// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package render formats the output of commands: tables, JSON lines, times and progress bars.
//
// Clients choose their own ids and the content of their messages. Such text must not be able to control the terminal of
// an operator, so Readable, Table, Escape and Screen quote or escape control characters.
package render
