// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package takeover compares a replica or a mirror with its master, before a planned move makes it the master. Each comparison is a
// state.Table, so it is a part of state.State.Compare. It needs only requests that Java brokers and earlier releases serve, too.
//
// RocketMQ has no counterpart.
package takeover
