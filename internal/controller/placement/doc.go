// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package placement plans which servers have the replicas of which broker groups. Its functions are pure: the same cluster leads to the
// same plan. Package controller stores the plan and moves the replicas. RocketMQ has no counterpart.
//
//   - replica: the broker that one server has of a group
//   - rack: servers that can fail together. A server without a rack counts as a rack of its own
//   - load: the number of replicas of a server. The sizes of groups are not considered
//   - preferred master: the replica that is the master while all servers run
package placement
