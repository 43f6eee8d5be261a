// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package safety checks whether an administrative change would lose unread messages, break the order of messages with
// the same sharding key, or break deduplication.
//
// The functions of this package change nothing. They return warnings, which the front ends (the command line, the
// console and mqadmin) show to the user. A front end may refuse a change if the warning says that data would be lost.
// Goddard's mqadmin never refuses, because RocketMQ's tool of that name does not refuse either.
package safety
