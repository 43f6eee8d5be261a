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
//     more. The master refuses the request if its log has lost that message.
//   - After a power cut, or at a replica that has not caught up, the log can end before the position of a purge. New
//     messages would then be stored below that position, and be hidden. So the position is lowered to the point where
//     the new messages begin (table.confine).
//   - A re-created topic has all its messages above the position, so the purge of the deleted topic is harmless.
//
// The lock order is: Service.purging, table.saving, table.mu, the locks of the store.
//
// RocketMQ has no counterpart, and ignores the file of this package.
package purge
