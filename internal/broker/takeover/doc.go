// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package takeover compares a replica or a mirror with its master, before a planned switch makes the replica or mirror
// the new master. Each comparison is a state.Table, so state.State.Compare runs it together with the others. The
// comparisons use only requests that Java brokers and earlier releases serve, too.
//
// RocketMQ has no counterpart.
package takeover
