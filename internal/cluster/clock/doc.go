// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clock provides the time of day that a server trusts.
//
// # Terms
//
//   - The machine time is what the clock of a machine shows. It is only a measurement, and may jump or drift.
//   - The agreed time is the time that all parts of a server use. It advances with the monotonic clock. It is
//     corrected only if a majority of the machines show a later time, or a majority show an earlier time. The
//     correction is as small as possible: it ends as soon as there is no such majority. So if all servers answer,
//     the agreed time becomes the median of their machine times.
//   - The agreed time starts as the machine time at the start of the process. That single reading may be wrong. The
//     agreed time is called settled once it no longer depends on that reading alone, for example after a comparison
//     with the other servers.
//
// As a result, wrong clocks on a minority of the servers have no effect, and a server that is cut off from the others
// keeps its agreed time. A server that starts takes the agreed time of another server whose time is settled. If there
// is no such server and the clocks disagree, it uses the earlier time. A time that is ahead would be worse: delayed
// messages would be delivered too early, and old messages would be deleted too early.
//
// Older releases do not report their time, so their servers take no part in the comparison. A server without peers
// follows its machine time, and logs a warning when that time jumps.
//
// The rules are a pure function in agree.go. The package stores nothing on disk. RocketMQ has no counterpart.
package clock
