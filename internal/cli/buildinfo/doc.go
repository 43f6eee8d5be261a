// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package buildinfo reports the version of the program and the commit from which it was built.
//
// The version is in the file version.txt. When tools/package builds a release, it overrides that version with a linker
// flag.
package buildinfo
