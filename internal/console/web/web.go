// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package web

import "embed"

// Files holds the files of this folder, except the Go code.
//
//go:embed *.html *.css *.js *.svg *.txt
var Files embed.FS
