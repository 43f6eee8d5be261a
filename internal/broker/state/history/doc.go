// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package history remembers when each consumer group has consumed which offsets. A replay uses it to send a group again
// what it has consumed in some time, and a reset to put the group where it was at a time. RocketMQ has nothing like it.
//
// # Terms
//
//   - A position is a pair of offsets of a group in a queue: the committed one, and the one after the last delivered
//     message. The messages in between are in flight.
//   - A step says that between two times, a group has consumed nothing outside a range of offsets. It also has the
//     position at its end. A step may claim too much, but never too little.
//   - A track is the list of the steps of one group in one queue.
//
// The history knows only the offset table. So pull, POP, gRPC and Kafka groups are treated alike, a lane is a group of
// its own, and retries are steps in the queues of retry topics. Light queues and broadcasting members have no history.
//
// # How steps are made
//
// Every 15 s, the master ends a step in each queue whose position has changed. Other queues cost no work and no write.
// Sampling alone would be wrong in three cases, which the offset table therefore reports at once (offset.Watcher):
//
//   - An offset moves backwards, for example because a client seeks. The open step is widened. If the offset is below
//     that of the last stored step, the open step also ends, so that a crash does not lose it.
//   - A group passes messages that this master has not delivered. It has read them from a slave or from the last master,
//     so the open step begins no later than its last pull here, or else than the last master's final sample.
//   - A group starts, or is reset. The open step ends, and an empty step marks the new position. So the messages that an
//     operator has skipped are in no step.
//
// # Thinning
//
// Steps stay as they are until they are older than the horizon, which is a day. Then neighbors are merged, to four times
// the length for each doubling of the age: a minute on the second day, and four minutes until the fourth. A merged step
// covers the times and the offsets of both, and steps are not merged across skipped offsets. So a track has about 8,600
// steps of 2 or 3 bytes, however old it is. The steps whose messages are all deleted become a single one.
//
// All steps of a broker take at most 32 MiB, which is enough for 1,200 queues that are busy all day. With more, the
// horizon is halved until the steps fit. Each track costs about 200 bytes in addition.
//
// # Copies, crashes and failovers
//
// The master writes new steps to its file, and in state records for the slaves. Each broker thins its own copy. A step
// that is applied twice does no harm, because it claims nothing new. Backups and mirrors have the history like any other
// component of package state.
//
// A crash loses the open steps, but not the offsets. So the first step of the next master leads from the last stored
// position to the present one, and begins no later than the last sample.
//
// A broker can work without the history. If a queue has offsets but no track, because the upgrade has only just been
// finished or a file was lost, the new track notes since when it is complete, and queries report that.
//
// Lock order: the locks of the offset table, then History.mu.
package history
