// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clock provides a time of day on which the servers of a cluster agree, even if the clocks of a minority of
// their machines are wrong.
//
// # Terms
//
//   - The machine time is what the clock of a machine shows. It may jump or drift, so it serves only as an input for
//     the agreed time.
//   - The agreed time is the time that all parts of a server use. It advances with the monotonic clock, so it does not
//     jump when someone sets the clock of the machine.
//   - A correction moves the agreed time forward if most machines are ahead of it, or back if most are behind it. For
//     example, if three machines show 10:00, 10:05 and 10:20, an agreed time of 10:00 becomes 10:05. It moves no
//     further, because only a minority is ahead of 10:05. With an odd number of machines that all answer, the result is
//     the median of their clocks.
//   - The agreed time is settled once it has been confirmed, for example by a comparison with the other servers. Until
//     then, it depends only on the machine time at the start of the process, which may have been wrong.
//
// A server corrects its time only if the clocks of a majority of the machines disagree with it. So wrong clocks on a
// minority of the machines have no effect. A server that is cut off from the others makes no corrections.
//
// A starting server copies the agreed time from a server where it is already settled. If there is no such server, it
// compares the clocks of the machines.
//
// When a server cannot tell which of two times is right, it uses the earlier one, which does less harm. With a clock
// that is ahead, delayed messages would be delivered too early, and old messages would be deleted too early.
//
// Servers of older releases do not report their time, so the other servers ignore them when they compare clocks. A
// server that runs alone follows the clock of its own machine, and logs a warning when that clock jumps.
//
// The rules for correcting the time are implemented as a pure function in agree.go. The package stores nothing on disk.
// RocketMQ has nothing like this package.
package clock
