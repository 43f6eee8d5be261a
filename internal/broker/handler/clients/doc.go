// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clients handles the requests of producers and consumers, such as sends, pulls, pops and heartbeats. Where
// tools ask about the same thing, such as the members of a group, the same handler answers them.
//
// The handlers mostly decode and encode. The families produce and consume do the work. See package handler for the
// rules.
package clients
