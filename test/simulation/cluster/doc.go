// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package cluster tests whole clusters in simulation. Real servers (node.Run), the Go client and package admin run in
// one process, in the virtual time of testing/synctest. Their disks, network and object store are in memory (see
// package virtual).
//
// A seed chooses the shape of the cluster and a subset of the features. A feature is a setting, a kind of traffic, an
// operation or a fault. Auto-creation and forced cleaning are on. Operations pick from all topics and groups, and
// overlap with faults for about a minute. Then everything is repaired.
//
// The model records what the clients and the operator were told, and checks these promises:
//
//   - Each acknowledged message reaches each group, and stays at its place. No message is stored or handled twice.
//   - The offsets of a queue never go back.
//   - A consumer that pulls begins at the last commit of its group (model_commits_test.go).
//   - A key stays in one queue of its topic, and ordered groups get the messages of a key in order.
//   - A consumer group and its lane together handle each message, on one side (operation_lanes_test.go).
//   - No message arrives before it is due.
//   - Nothing returns that was deleted, purged, recalled or rolled back.
//   - An operation that has reported success has had its effect.
//   - After the repair, all servers, producers, consumers and operations make progress, and all reserved memory is
//     released.
//   - With one impaired server of three, sends and deliveries are normal again within 15 s (service_test.go).
//   - With three replicas, a flipped bit in any file of one server changes nothing for clients (fault_flip_test.go).
//   - In a rolling restart, no send fails and no delivery takes more than 5 s (rolling_restart_test.go).
//
// Each exception needs a rule that quotes the manual (model_rules_test.go), and an event at the right time to which
// that rule applies. The last line of the history counts the messages for each rule.
//
// A seed fixes the schedule, but not the order of goroutines, so a failure may need several runs to appear again.
// A failed run prints its history, and saves the logs of all servers and clients in a file.
//
//	go test ./test/simulation/cluster                                     one run, and the tests of the model
//	go test ./test/simulation/cluster -tags testall                       also the fixed seeds and the scenarios
//	make simulation                                                       new seeds
//	go test ./test/simulation/cluster -run Seeds -seed 17 -count 5        one seed, five times
//	go test ./test/simulation/cluster -run Seeds -seeds 9 -with pop,kill  random seeds with these features
//	go test ./test/simulation/cluster -run Seeds -only single,pop -v -history
//
// To add a feature, write a file without a build tag that calls register. See feature_test.go for the hooks, and
// traffic_basic_test.go for examples.
//
// Code that runs in the simulation must not wait for time, the disk or the network while another goroutine waits for
// its sync.Mutex: see package vsync.
package cluster
