// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package controller elects the master of each broker group. It corresponds to RocketMQ's class DLedgerController.
//
// The controllers of a cluster use raft to agree on a State. The State changes only by events, which are entries of the
// raft log such as "a master was elected". State.Apply applies an event, and is a pure function. The type Liveness
// decides when a master has failed and which broker succeeds it. Its methods use neither a clock nor the network. The
// brokers talk to the controllers through package broker/replication.
//
// # Terms
//
//   - The in-sync set of a broker group lists its in-sync replicas: the brokers that have every acknowledged message.
//     Only these brokers can be elected.
//   - An epoch is the number of a master's term of office. Each election begins a new epoch.
//   - The registration number of a broker counts the starts of its process.
//   - A broker is suspect if it may have lost messages that it had confirmed, for example in a power cut. It is
//     normally not elected.
//   - A voter is a controller that takes part in raft's elections.
//   - The leader is the voter that raft has elected. Only the leader adds new events to the raft log.
//   - The raft loop is the method consensus.run. Comments call its goroutine "the goroutine of consensus".
//
// # Parts
//
// A Controller consists of parts, which assemble.go creates and connects. The fields of a part list the other parts
// that it uses. These parts form the raft node:
//
//	storage         keeps the raft log, the snapshot and the vote on disk
//	consensus       runs the raft loop
//	inbox, outbox   receive and send raft messages
//	proposer        appends events to the raft log
//	stateMachine    applies committed entries to the State
//	driver          calls the other parts after each step of raft
//	stallDetector   notices that raft waits for the disk
//	exitWatcher     reacts when the process of another server has ended
//
// These parts decide which servers belong to the cluster:
//
//	joiner          finds or creates the cluster at the first start
//	admissions      answers servers that want to join
//	conflictFinder  stops this server if the others went on without it, e.g. after 'goddard cluster recover'
//	locator         finds servers whose address has changed
//	membership      adds and removes servers, and chooses the voters
//
// These parts serve brokers and tools. routes.go maps each request code to its handler.
//
//	forwarder       passes requests on to the leader
//	registry        registers brokers, and changes in-sync sets
//	heartbeats      answers heartbeats, and extends leases (a master's time-limited right to acknowledge messages)
//	queries         describes the cluster to tools
//	elections       elects masters
//	healthGuard     regularly checks which servers work much worse than the others
//	upgrades        allows a newer version of the data format when an upgrade is finished
//	placer          places broker groups on servers
//	sharedMetadata  reads and changes topics, consumer groups, settings and users
//
// # Locks
//
// The parts of a Controller share one value of the type "view", which holds the State, the Liveness, the present leader
// and the addresses of the servers. The mutex view.mu guards it. The mutex links.mu guards the connections to the other
// servers. If you need both, lock view.mu first.
//
// Most fields outside the type "view" need no lock, because only the goroutine of the raft loop uses them. To access
// such a field, another goroutine passes a function to consensus.call, which runs the function in the raft loop.
//
// # Decisions
//
// The reason for each decision stands at the code that implements it:
//
//   - Registration: the controllers use Register.Previous to detect a broker that runs on an old copy of its data.
//     forwarder.ofThisCluster refuses the brokers of another cluster.
//   - The in-sync set: State.alter refuses outdated requests. two_copies.go decides whether a master may continue
//     without its followers.
//   - Elections: Liveness.chooseFirst chooses the first master of a group, and Liveness.allLostMemory chooses one after
//     a power cut. Liveness.Check keeps a pause of the controller from causing elections.
//   - Distribution over the servers: spread.go balances the masters, and newPlacement applies the flag --replicas.
//   - The raft cluster: the function "voters" says how many controllers vote. addresses.go finds servers at new
//     addresses, and exitWatcher.ended replaces a leader whose process has ended.
//   - Lost files: joiner.join and membership.admit handle a server with an empty disk, and rejoin.go handles a
//     controller with damaged files.
package controller
