// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package simulation tests the rules of replication and failover with random histories.
//
// It runs the code that decides in production: controller.State, controller.Liveness, their moves of replicas, replication.Replica and
// replication.TruncateAt. Everything else is simulated: logs are lists, the network delays, repeats and loses requests, and
// processes and machines fail at any moment. A history is determined by its seed. Package cluster runs whole servers instead, and so tries
// far fewer histories in the same time.
//
//	go test ./test/simulation                                   3,000 histories
//	go test ./test/simulation -tags testall                     12,000 histories
//	make simulation                                             some minutes, with new seeds
//	go test ./test/simulation -run 'TestHistories$' -seed 17 -v prints one history
package simulation
