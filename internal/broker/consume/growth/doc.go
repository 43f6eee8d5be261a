// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package growth keeps the order of an ordered topic while its number of queues is multiplied. Clients do not take part.
//
// A classic producer chooses the queue of a key as a hash modulo the number of queues, and does not tell the broker the
// key. If one broker group has all n queues, and n is multiplied, the new queue q takes keys only from the queue q % n.
// That queue is its parent, and q is a child. The ancestors of a queue are its parent and those of its parent. So the
// order is kept if a group reads the children after the parent. The gRPC endpoint has another hash. It chooses among the
// topic's first queues, and then among the descendants of that queue (message.GrownBucketOfKey).
//
// RocketMQ has no counterpart.
//
// # State
//
// The only stored state of this package is the topic's attribute protocol.AttrGrowth, which lists the growths so far.
// It changes in one step with the number of queues, and is replicated, mirrored and backed up with the topic. Requests
// cannot write it. Any other change of the number of writable queues removes it. A definition from the controllers never
// takes back a phase or the ends (topic.Table.Swap).
//
// The attribute needs data format 10, and protocol.MaxGrownQueues limits its size.
// The route carries the first number of queues, so the gRPC endpoint gets that and the present number together.
//
// Package lossguard decides which request begins a growth, whichever tool has sent it. It refuses the other changes that
// move keys, unless they are forced, or the topic is idle and consumed.
//
// # Phases
//
// The master takes a growth through three phases (Service.Run). No tool has to stay connected.
//  1. Settling: the route has the children, but their messages are stored in the parent. Producers with the old and the
//     new route thus write a key to the same queue. The time counts from when a name server returns the new route, with
//     its orderTopicConf. Only the master's memory has that time, so a new master begins it again.
//  2. Opening: the children take their own messages, but only after this phase is on disk and at the slaves. Otherwise a
//     crash could bring back the first phase, and the parent would get messages that are newer than those of its child.
//  3. Done: the end of each parent is recorded. It is read after the last redirected append, so it is never too low. A
//     master that starts in the second phase records the ends that it finds.
//
// The store calls Redirector.Place for each append. So the redirection covers all kinds of sends, and it applies to a
// transaction or a timed message when that enters its queue.
//
// # Reading
//
// A reader that wants order gets nothing from a child until it has finished each ancestor up to its recorded end
// (Service.Unfinished, a rule of package permit). Nothing is remembered about that: each read compares the reader's offsets
// with the ends. So a reset makes a group wait again, and a member of a group with deliver.to=all waits by itself.
//   - A reader wants order if its group is declared as orderly or has locked queues (package inorder), or if it pops in
//     order. While that is unknown, as during an upgrade, a group waits if it may have push consumers, and has committed
//     an offset in the ancestor. Tools commit none. Slaves copy these facts and the offsets, and apply the same rule.
//   - Clients in the mode BROADCASTING have no offsets at the broker, and never wait.
//   - Expired messages count as finished. So do those that the reader's filter or lane passes over, even if its client
//     does not commit an offset behind them.
//   - A reader without an offset in an ancestor waits until it has one, which its first pull or pop there gives it.
//   - An end above the ancestor's present end, as after a power failure, counts as the present end.
//   - A reader that waits is tried again after Pause. A pop of any queue passes over only the children that wait.
//   - A consumer lane takes a child with its ancestors, and a cut-over releases it only after them (package canary).
//
// # Limits
//
// The broker cannot recognize a message for which a producer chose the parent with the old route. Such a message may be
// overtaken if it enters the queue after the first phase. That concerns a producer that has not refreshed its route by
// then, and a transaction or a timed message that it sent earlier.
package growth
