// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clock is the time of day that a server trusts.
//
//   - machine time: what the clock of a machine shows. It is a measurement, and may jump or drift.
//   - agreed time: what all parts of a server use. It advances with the monotonic clock, and moves otherwise only as far as the machine
//     times of most servers demand. If all servers answer, that is the median.
//   - settled: the agreed time rests on more than the machine time at the start of the process.
//
// So a minority of wrong clocks has no effect, and a server that is cut off keeps the time that it had. A server that starts takes the agreed
// time of a settled peer. If there is none and the clocks disagree, it uses the earlier time, which delivers and deletes nothing early.
//
// Peers of a release that reports no time do not count. A server without peers follows its machine, and warns of jumps.
//
// The rules are a pure function in agree.go. Nothing is stored. RocketMQ has no counterpart.
package clock
