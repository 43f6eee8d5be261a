// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package mirrorsite coordinates the servers of a mirror. A mirror is a cluster that copies another cluster, its
// source, until an operator promotes the mirror to serve clients itself.
//
// A mirror has the same broker group names as its source. For example, the mirror's broker-a copies the source's
// broker-a. Package broker/replica/mirror does that copying. This package does the work that involves the controller and
// several brokers:
//
//   - source.go finds the broker groups of the source, and copies its users and settings.
//   - requests.go serves the requests for the mirror's status and for a cut-over. A cut-over is the planned move of the
//     clients to the mirror, and the promotion is one of its steps.
//   - promotion.go promotes a broker group. best_copy.go chooses the group's first master.
//   - return.go handles a server that has served clients before, and now starts as a mirror. It decides whether to
//     empty the server's data directory, keep it, or refuse to start.
package mirrorsite
