// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clock provides the time of day that a server trusts.
//
// # Terms
//
//   - The machine time is what the clock of a machine shows. It is only a measurement, and may jump or drift.
//   - The agreed time is the time that all parts of a server use. It advances with the monotonic clock. It is corrected
//     only if the machine times of most servers differ from it, and only by the smallest amount needed. If all servers
//     answer, the result is the median of their machine times.
//   - The agreed time starts as the machine time at the start of the process. It is called settled once it is based on
//     more than that single reading.
//
// As a result, wrong clocks on a minority of the servers have no effect, and a server that is cut off from the others
// keeps its agreed time. A server that starts takes the agreed time of another server whose time is settled. If there
// is no such server and the clocks disagree, it uses the earlier time, so that no message is delivered or deleted too
// early.
//
// Servers of a release that reports no time are not counted. A server without peers follows its machine time, and logs
// a warning when that time jumps.
//
// The rules are a pure function in agree.go. The package stores nothing on disk. RocketMQ has no counterpart.
package clock
