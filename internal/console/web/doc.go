// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package web embeds the templates, scripts and style sheet of the console, and the Chinese texts in zh.txt.
//
// The folder third_party has unchanged files of other projects. Its README says how to update them.
package web
