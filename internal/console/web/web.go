// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package web

import "embed"

// Files holds the files of this folder, except the Go code.
//
//go:embed *.html *.css *.js *.svg *.txt third_party/uplot/*.css third_party/uplot/*.js third_party/uplot/*.txt
var Files embed.FS
