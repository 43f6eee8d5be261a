// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package safety checks whether an administrative change would lose unread messages, break the order of messages with
// the same sharding key, or break deduplication.
//
// The functions of this package change nothing. They return warnings, which the front ends (the command line, the
// console and mqadmin) show to the user.
//
// The brokers decide whether a change removes unread messages, and refuse it (package broker/upkeep/lossguard). loss.go
// turns their answers into warnings. The rules for retention and removed queues in the other files serve the brokers that
// refuse nothing, which are Java's. The command line then refuses in their place, but Goddard's
// mqadmin does not, because RocketMQ's tool of that name does not either.
package safety
