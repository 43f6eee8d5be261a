// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package assign distributes the queues of a topic among the members of a consumer group. It corresponds to RocketMQ's
// interface AllocateMessageQueueStrategy.
//
// Each member, which is identified by its client id, computes its own queues or asks a broker to compute them. These
// computations are not coordinated. Yet they must agree, or a queue would get two consumers or none. For this reason,
// the result of each strategy depends only on the queues and the members.
package assign
