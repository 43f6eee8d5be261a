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
//   - The request names the newest message to remove, and not "all messages". So a repeated request removes nothing
//     more. If the master's log has lost the named message, for example in a crash, newer messages may have taken its
//     place. The master then refuses the request.
//   - After a power cut, or at a replica that has not caught up, the log can end before the position up to which a
//     topic was purged. New messages would then be stored below that position, and be hidden. So the method
//     table.confine lowers the position to the point where the new messages begin.
//   - If a purged topic is deleted and created again, the new topic's messages are stored above the position of the old
//     purge. So that purge does not hide them.
//
// The lock order is: Service.purging, table.saving, table.mu, the locks of the store.
//
// RocketMQ cannot purge a topic. A Java broker that runs on this store ignores purges.json, the file in which this
// package saves the purges.
package purge
