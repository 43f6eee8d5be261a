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
// These decisions concern the registration of brokers:
//
//   - The controllers detect a broker that runs on an old copy of its data (State.register). At each start, a broker
//     adds a random string to a list that it saves with its data. It sends the list when it registers. If the list
//     lacks the string of the previous registration, the data is an old copy. Reason for random strings: counting the
//     starts is not enough, because a restored broker could reach the expected count just by starting again.
//   - A broker sends its cluster's id with its requests, and forwarder.ofThisCluster refuses the id of another cluster.
//     Reason: otherwise a controller that was started with another cluster's data directory could tell the broker to
//     follow the wrong master.
//
// These decisions concern changes of the in-sync set:
//
//   - Each request carries counters that only grow, such as the version of the set. State.alter refuses a request whose
//     counters are out of date. Reason: a delayed duplicate of a request must not change the set. If the original was
//     accepted, the version has increased, so the duplicate is out of date. If the original was out of date, the
//     duplicate is too.
//   - A master that cannot reach any follower asks to remove them all from the set. The controllers normally remove
//     only those that have really failed, and tell the master the resulting set (registry.proposeSet). Reason: the
//     fault may be in the master's own network link, and messages that only this master stores would be at risk.
//   - If the controllers keep all followers in the set against the master's request, they still increase the set's
//     version. Reason: a delayed duplicate of the request is then out of date. Otherwise it could remove the followers
//     later, without the master's knowledge.
//
// These decisions concern the election of masters:
//
//   - If exactly one broker of a new group already has messages, for example because it ran alone before, it becomes
//     the first master. If several have messages, an operator chooses (Liveness.chooseFirst). Reason: the other brokers
//     must copy the master's log, so they lose any messages that the master does not have.
//   - With ASYNC_FLUSH, a power cut can make all members of the in-sync set lose their last messages. The controllers
//     then wait until all members are back. They elect the broker with the longest log, although even that log may be
//     incomplete (Liveness.allLostMemory). Reason: an operator who chooses ASYNC_FLUSH accepts this loss.
//   - A controller whose process was paused restarts all timeouts (Liveness.Check). Reason: it has not yet read the
//     heartbeats that arrived during the pause, so running brokers would look as if they had failed.
//
// These decisions concern the distribution of masters and replicas over the servers:
//
//   - If every server has every broker group (State.Placement is nil), the controllers balance the number of masters
//     per server (spread.go). No group has a fixed preferred master. If server A has at least two more masters than
//     server B, one group's master role moves from A to B. So 3 and 1 masters become 2 and 2, but 2 and 1 stay as they
//     are. Reason: each move makes the difference smaller, so masters never move back and forth.
//   - If each broker group is on only some of the servers (State.Placement is set), each group has a preferred master
//     (placement/masters.go). Reason: balancing two servers at a time does not work here. A server can hand a master
//     role only to a server that runs the same group, and the two servers may have no group in common.
//   - The flag --replicas applies only when a cluster is created (newPlacement). Reason: a changed flag or an upgraded
//     Helm chart must not delete replicas, and servers with different flags must not work against each other.
//
// These decisions concern the raft cluster that the controllers form:
//
//   - Each message between controllers carries the sender's id and address. A controller uses a new address at once,
//     before raft has stored it (addresses.go). Reason: if all servers get new addresses together, they must find each
//     other before they can elect a leader, and only a leader can store addresses.
//   - In a cluster of two servers, only one controller is a voter. Reason: with two voters, raft needs both votes, so
//     the failure of either server would stop it. In a cluster of three, all three vote (see the function "voters").
//   - If the leader's port refuses connections, the other controllers assume that the leader's process has ended. They
//     start an election at once, the lowest id first (exitWatcher.ended). Reason: waiting for raft's timeout would take
//     a second.
//
// These decisions concern a server that may have lost its controller's files:
//
//   - A server whose flag --join lists only itself waits 1.5 s before it creates a cluster (joiner.join). Reason: the
//     server may be a member of a cluster, and have lost its disk. The other controllers still have its address, and
//     contact it during the wait. The server then rejoins them, and creates no second cluster.
//   - A server with an empty disk gets a new controller id (membership.admit). Reason: it may have voted under its old
//     id, and has forgotten that vote. With the old id, it could vote twice in the same election.
//   - A controller with damaged files also gets a new id, and does not use the intact rest of its log (rejoin.go).
//     Reason: nobody can tell whether the damaged part held a vote or a confirmed entry.
package controller
