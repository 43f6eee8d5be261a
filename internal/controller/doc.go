// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package controller elects the master of each broker group. It corresponds to RocketMQ's class DLedgerController.
//
// The controllers of a cluster use raft to agree on a State. The State changes only by events, which are entries of the
// raft log such as "a master was elected". State.Apply applies an event, and is a pure function. The type Liveness
// decides when a master has failed and which broker succeeds it. Its methods use neither a clock nor the network. The
// brokers talk to the controllers through package broker/replica/replication.
//
// Requests to a controller use the port of the name server, which gets the handlers in nameserver.Deps.Routes. Package
// node tells the brokers the addresses of the name servers and controllers. Two simulations test this code:
// test/simulation runs State, Liveness and replication.Replica with random failures, and test/simulation/cluster runs
// whole servers.
//
// # Terms
//
//   - The in-sync set of a broker group lists its in-sync replicas: the brokers that have every acknowledged message.
//     Only these brokers can be elected. If the group has a quorum, only so many of them are sure to have a message.
//   - An epoch is the number of a master's term of office. Each election begins a new epoch.
//   - The registration number of a broker counts the starts of its process.
//   - A broker is suspect if it may have lost messages that it had confirmed, for example in a power cut. It is
//     normally not elected.
//   - A voter is a controller that takes part in raft's elections.
//   - A bystander is a controller that gets no heartbeats of brokers, because it has no vote (audience.go).
//   - The leader is the voter that raft has elected. Only the leader adds new events to the raft log.
//   - The raft loop is the loop that runs raft, in the method consensus.run.
//   - The goroutine of consensus is the goroutine that runs the raft loop.
//
// # Parts
//
// A Controller consists of parts, which assemble.go creates and connects. The fields of a part list the other parts
// that it uses. These parts form the raft node:
//
//	storage         keeps the raft log, the snapshot and the vote on disk
//	consensus       runs the raft loop
//	raftClock       tells the raft loop when to wake up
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
//	copyNotes       stores which groups need two copies, and which brokers have the last copy of old messages
//	healthGuard     regularly checks which servers work much worse than the others
//	linkGuard       regularly checks which servers cannot reach each other
//	upgrades        allows a newer version of the data format when an upgrade is finished
//	placer          places broker groups on servers
//	sharedMetadata  reads and changes topics, consumer groups, settings and users
//
// # Health, placement and metadata
//
// Each broker reports the health of its machine in its heartbeats (broker/replica/role/vitals.go), and health.Judge
// finds the impaired servers. The leader moves the master role away from them, and advises each master which replicas
// to count as in sync (verdict.go).
//
// Package cluster/reach finds the broken links between running servers. The master role and the lead of the controllers
// move to servers that all others reach. Meanwhile, a server that misses a master sends its clients away
// (broken_links.go).
//
// A master that loses contact with all its followers may itself be at fault. Messages that it accepted alone would then
// exist only on a faulty server. So producers wait until the controllers agree that the followers are gone
// (two_copies.go).
//
// State.Placement holds the servers that run each broker group, and those that should run it, which package placement
// computes. The leader moves the replicas there one step at a time (Liveness.NextMove). Each server gets an Assignment
// from its own controller, and starts and stops brokers to match it (node/placement.go). With an empty Assignment, a
// server runs no broker.
//
// State.Metadata is the cluster's table of topics, consumer groups, settings and users. Each server copies it from its
// own controller into a metadata.Store, and package metasync keeps the tables of a master equal to that copy. An
// administration tool sends a change to only one broker, which accepts or refuses it. The tool then waits until the
// other brokers have the change (protocol.Scope, admin/decide.go).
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
// Each design decision is explained in a comment next to its code. The lists below say where to look.
//
// Brokers and their in-sync sets:
//
//   - How is a broker detected that runs on an old copy of its data? See Register.Previous.
//   - Why are the brokers of another cluster refused? See forwarder.ofThisCluster.
//   - When is a request to change an in-sync set outdated? See State.alter.
//   - When may a master continue without its followers? See two_copies.go.
//   - When must such a master refuse messages? See Liveness.affordsTwoCopies.
//
// Elections and placement:
//
//   - How are the candidates ranked? See Liveness.compareCandidates.
//   - Which broker becomes the first master of a group? See Liveness.chooseFirst.
//   - Which broker becomes the master if sends wait only for a majority? See majority.go.
//   - Which broker becomes the master after a power cut? See Liveness.allLostMemory.
//   - What if the controller's process was paused, and has missed heartbeats? See Liveness.Check.
//   - How are the masters balanced over the servers? See spread.go.
//   - When does the flag --replicas take effect? See newPlacement.
//
// The cluster of controllers:
//
//   - Which data format does a new cluster start with? See joiner.create.
//   - How many controllers vote? See the function "voters".
//   - How is a server found after its address has changed? See addresses.go.
//   - What if the leader's process ends? See exitWatcher.ended.
//   - What if a server starts with an empty disk? See joiner.join and membership.admit.
//   - What if it starts with the data of another server? See foreign.go.
//   - What if a controller's files are damaged? See rejoin.go.
package controller
