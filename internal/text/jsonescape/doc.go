// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package jsonescape finds a text that may be written with the escapes of JSON strings. Many JSON libraries escape all
// characters outside of ASCII, so a comparison of bytes would miss such a text.
package jsonescape
