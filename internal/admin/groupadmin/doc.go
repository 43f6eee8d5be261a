// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package groupadmin manages consumer groups: their settings, their members, their consumer offsets, and how many
// messages they have yet to consume.
package groupadmin
