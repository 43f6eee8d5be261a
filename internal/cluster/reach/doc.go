// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package reach finds the broken links of a cluster: the pairs of running servers that cannot talk to each other.
//
// Each server asks each other server for its time once a second (package cluster/clock). That request is also the probe
// of their link, so links without other traffic are known at no further cost. The answer lists the servers that the
// other one does not reach. From these lists, each server builds its own Map of all links, and needs no leader for that.
//
// # Terms
//
//   - A server reaches another one if that one has answered recently, and their link does not stall again and again.
//   - A server runs if any other server reaches it. A server that nobody reaches is down, or as good as down.
//   - A link is broken if a running server has not reached another running server for several seconds.
//   - A server is unreached while a broken link leads to it, unless the link starts at a server that is known to be
//     faulty. Afterwards, it is on probation for some time.
//
// On overloaded machines, answers are late at random. So a server judges its links only while most of them work well.
//
// The probes go to the port of the controller. A firewall that blocks only the ports of brokers goes unnoticed here.
//
// The package uses neither a clock nor the network. Package controller decides what follows from a broken link.
package reach
