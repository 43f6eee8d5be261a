// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package messagestory answers the question "What happened to my message?" for the command line and the console. See
// docs/operate/tracing.md.
//
// A message is stored several times in its life: while it waits for its time or its transaction, in its topic, for
// each retry, and as a dead letter. Each of these records is a copy. A story is the list of steps that follow from the
// copies, from the progress of the groups that read them, and from the events that clients have traced. Nothing is
// recorded for it when messages are sent or consumed.
//
// One request to each broker group returns the copies of a message with all their readers (find.go). Brokers of
// RocketMQ need several requests for each group (older_brokers.go). The steps are computed
// from the answers (steps.go, groups.go, traced.go).
package messagestory
