// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package purge removes the oldest messages of a topic, or all of them, at the request of an operator. See
// docs/operate/purge.md.
//
// A purge is recorded as a position in the log (store.Purge). The local store and tiered storage hide the topic's
// messages below that position, as they hide expired messages. No queue offset changes. The positions of all purges are
// kept in a table, which package broker/state replicates to the slaves.
//
// Three rules prevent a purge from hiding the messages that are sent after it:
//
//   - A purge request identifies the last message to remove. It never says "all messages", so repeating it removes
//     nothing more. The master refuses the request if its log has lost that message, for example in a crash, because
//     newer messages may now be stored in its place.
//   - A broker lowers a purge position that is beyond the end of its log. For example, a topic is purged up to position
//     1000, and after a power cut the log ends at 900. The position becomes 900, so that new messages between 900 and
//     1000 are not hidden. Brokers do this at startup and when the master changes (see table.go).
//   - If a purged topic is deleted and created again, the new topic's messages are stored above the position of the old
//     purge. So that purge does not hide them.
//
// A slave that has lowered a position asks its master for the table again, because the slave's log may only be lagging
// behind. If the master still has the higher position, that position is correct, and the slave returns to it.
//
// The lock order is: Service.purging, table.saving, table.mu, the locks of the store.
//
// RocketMQ cannot purge a topic. A Java broker that runs on this store ignores purges.json, the file in which this
// package saves the purges.
package purge
