// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package view shows the results of operations as HTML pages, with the templates of package web.
//
// It also serves the scripts and the style sheet, and corrects the links if a proxy serves the console below a path.
package view
