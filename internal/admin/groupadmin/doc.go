// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package groupadmin manages consumer groups: their settings, members, progress and offsets.
package groupadmin
