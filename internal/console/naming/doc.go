// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package naming recognizes the kinds of topics and groups by their names, and formats and searches names.
package naming
