// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package assign distributes the queues of a topic among the members of a
// consumer group (RocketMQ: AllocateMessageQueueStrategy).
//
// A member is identified by its client id. Each member computes its own queues, so
// all clients of a group, and a broker that computes assignments for them, must
// get the same result. The strategies are therefore pure functions of queues and
// members.
package assign
