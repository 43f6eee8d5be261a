// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package web embeds the templates, scripts and style sheet of the console, and the Chinese texts in zh.txt.
package web
