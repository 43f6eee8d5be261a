// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package textfile reads text in the encodings that editors and shells produce, and returns it as UTF-8 without a
// byte order mark.
//
// It decodes UTF-8, UTF-16 and UTF-32 that start with a byte order mark. It also decodes UTF-16 without a byte order
// mark, if the input is very unlikely to be anything else. All other input is returned unchanged, even if it is not
// valid UTF-8. Such input may be Latin-1, as in Java's properties files. But only the caller knows the file format, so
// the caller must decode it.
package textfile
