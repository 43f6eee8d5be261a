// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

// Package cluster tests whole clusters in simulation. Real servers (node.Run), the Go client and package admin run in
// one process, in the virtual time of testing/synctest. Their disks, network and object store are in memory (see
// package virtual).
//
// A feature is anything that a simulation run can turn on: a setting, a kind of client traffic, a fault or an
// operation. An operation is a task of an operator, such as deleting a topic. The simulated operator may choose any
// topic or consumer group for an operation.
//
// A run has three steps:
//  1. A random seed selects the layout of the cluster and the features to test.
//  2. For about a minute, the run injects faults and performs operations.
//  3. The run repairs all faults.
//
// The layout is called the shape. Most shapes have one server or three. The shape three-racks has six servers in three
// racks, and runs only the features that racks_test.go lists.
//
// # Guarantees
//
// A checker (the model, in model_*_test.go) records the results that the clients and the simulated operator have
// received. It verifies these guarantees:
//
//   - Each message whose send was acknowledged reaches each consumer group, and keeps its queue and offset. No message
//     is stored or handled twice.
//   - The offsets of a queue never go back.
//   - A pull consumer starts at the offset that its group has committed last. The check is in model_commits_test.go.
//   - A consumer group that has offsets in a topic starts at the beginning of each new queue. The check is in
//     operation_new_queues_test.go.
//   - A numbered queue keeps its number. The check is in operation_numbers_test.go.
//   - Kafka's clients get the same guarantees. A record keeps its partition, an idempotent producer's repeats are stored
//     once, and a group never skips a record. The further checks are in model_kafka_test.go.
//   - The members of a Kafka group keep their partitions through restarts and failovers. The check is in
//     traffic_kafka_steady_test.go.
//   - Messages with the same sharding key go to the same queue of their topic. A consumer group that consumes in order
//     gets these messages in the order in which they were sent. That order also holds while the topic grows, see
//     operation_growth_test.go.
//   - In a canary release, a second consumer group (a lane) takes over some messages of a group. Exactly one of the two
//     groups handles each message. The check is in operation_lanes_test.go.
//   - No message arrives before it is due.
//   - Anything that was deleted, purged, recalled or rolled back never reappears.
//   - An operation that has reported success has had its effect.
//   - After the injected faults have ended, all servers, producers, consumers and operations make progress, and all
//     reserved memory is released.
//   - If one of three servers works badly, for example because its disk is slow, sends and deliveries are normal again
//     within 15 s. The check is in service_test.go.
//   - In three racks, 15 s after a link between two servers has gone bad, sends succeed through each server that passes
//     /servingz, there is such a server, and 'goddard status' names the link. The check is in service_links_test.go.
//   - With three replicas, a flipped bit in any file of one server changes nothing for clients. The check is in
//     fault_flip_test.go. That includes compressed files, which the feature compressed turns on.
//   - After the repair, 'goddard status' needs no person, and no story of a message claims a success that has not
//     happened. The checks are in judge_test.go. Losses and stranded messages have findings (scenario_judge_test.go).
//   - A new master knows the clients of the old one. The check is in known_clients_test.go.
//   - A replay sends a group all that it has consumed in a time, through failovers. See scenario_group_replay_test.go.
//   - In a rolling restart, no send fails and no delivery takes more than 5 s. The check is in rolling_restart_test.go.
//
// The user manual in docs/ allows exceptions to these guarantees. For each exception, model_rules_test.go has a rule
// that quotes the manual. For example, a missing message normally fails the run. But the checker accepts the loss if a
// compaction can have removed the message, because a later message has the same key.
//
// # Running the simulation
//
// These commands run the simulation:
//
//	go test -tags testall,synctests ./test/simulation/cluster   the fixed seeds, the scenarios, and the tests of the checker
//	make simulation                                             new seeds
//	make scale                                                  50 servers with 5,000 topics, see scale_test.go
//
// Kafka's client franz-go needs the tag synctests to run in virtual time. Without it, no seed chooses the feature
// kafka, and the runs that name it are skipped.
//
// With -run Seeds, the first command takes these flags:
//
//	-seed 17 -count 5         one seed, five times
//	-seeds 9 -with pop,kill   random seeds with these features
//	-only single,pop          a single server, and no feature but pop
//	-v -history               print the history even if the run passes
//
// A scenario is a test that follows a fixed script instead of random operations and faults; see scenario_*_test.go.
//
// A seed determines the schedule of faults and operations, but not the order of goroutines. So a failure may need
// several runs to appear again.
//
// Each run keeps a log of its events, called the history. A failed run prints its history, and saves the logs of all
// servers and clients in a file. The last line of the history counts the messages that the checker has accepted under
// each exception to the guarantees.
//
// # Extending the simulation
//
// To add a feature to the simulation, such as a new fault or kind of traffic, write a file that calls the function
// "register". Give the file the build tag testall. feature_test.go describes the callbacks that a feature can
// provide, and traffic_basic_test.go has examples.
//
// If you add a check, allow for two things that the brokers do by themselves:
//   - They create a missing topic or consumer group when a client uses it.
//   - They may remove unexpired messages when a disk is full. By default, they keep those that a group needs.
//
// Code that runs in the simulation must not hold a sync.Mutex while it waits for a timer, the disk or the network. If
// another goroutine waits for that mutex, the simulated clock stops, and the test hangs. Use the locks of package vsync
// in such code.
package cluster
