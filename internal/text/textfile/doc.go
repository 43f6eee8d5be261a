// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package textfile reads text as editors and shells save it, and returns it as UTF-8 without a byte order mark.
//
// It decodes UTF-8, UTF-16 and UTF-32 with a mark, and UTF-16 without one if the input can hardly be anything else. All other
// input is returned unchanged, also if it is not UTF-8: only the caller knows whether its format is Latin-1, as Java's properties are.
package textfile
