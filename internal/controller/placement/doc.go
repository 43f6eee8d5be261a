// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package placement plans which servers have the replicas of which broker groups. Its functions are pure, so the same
// cluster always leads to the same plan. Package controller stores the plan and moves the replicas. RocketMQ has no
// counterpart.
//
// # Terms
//
//   - A replica is the broker that one server runs for a broker group.
//   - A rack is a set of servers that can fail together. A server that was started without --rack counts as a rack with
//     only that server.
//   - The load of a server is the number of its replicas. The amount of data in a replica does not count.
//   - The preferred master of a group is the replica that should be the master according to the plan. Another replica
//     can be the actual master, for example after a failover.
package placement
