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
//   - A correction moves the agreed time forward if most machines are ahead of it, or back if most are behind it.
//   - The agreed time is settled once it has been confirmed, for example by a comparison with the other servers. Until
//     then, it depends only on the machine time at the start of the process, which may have been wrong.
//
// # Design
//
// A correction needs a majority of the machines. So wrong clocks on a minority have no effect, and a server that is cut
// off from the others makes no corrections.
//
// A server that runs alone follows the clock of its own machine, and logs a warning when that clock jumps.
//
// The rules for correcting the time are implemented as a pure function in agree.go. The package stores nothing on disk.
// RocketMQ has nothing like this package.
package clock
