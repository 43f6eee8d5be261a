// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package assign distributes the queues of a topic among the members of a
// consumer group (RocketMQ: AllocateMessageQueueStrategy).
//
// A member is identified by its client id. Each member computes its own queues independently. So all clients of a
// consumer group must compute the same assignment, or a queue would get two consumers or none. The same holds for a
// broker that computes the assignment for them. For this reason, each strategy is a pure function of the queues and the
// members.
package assign
