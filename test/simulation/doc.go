// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package simulation tests the rules of replication and failover with random sequences of events, called histories.
//
// The simulation runs production code only for these decisions:
//   - The controller elects masters and moves replicas between servers (controller.State and controller.Liveness).
//   - A broker decides how to replicate, and where to cut its log (replication.Replica and replication.TruncateAt).
//
// Everything else is simulated. A log is a list in memory. The network delays, repeats and loses requests. Processes
// and machines fail at any moment.
//
// Groups that acknowledge by majority (allAckInSyncStateSet=false) have their own histories, in majority_test.go.
//
// The subpackage cluster is a second simulation. It runs whole servers, so it tries far fewer histories in the same
// time.
//
// These commands run this package's simulation. The same seed always produces the same history.
//
//	go test ./test/simulation                                   3,500 histories
//	go test ./test/simulation -tags testall                     12,500 histories
//	make simulation                                             some minutes, with new seeds
//	go test ./test/simulation -run 'TestHistories$' -seed 17 -v prints one history
package simulation
