// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package route requests topic routes from name servers and caches them. RocketMQ's Java client keeps such a cache in
// MQClientInstance.topicRouteTable.
//
// The route of a topic lists its brokers with their addresses, and the number of readable and writable queues at each
// broker. RocketMQ calls this TopicRouteData.
//
// Every name server has all routes, so a client keeps using one name server until that server fails. Cached routes
// do not expire, so they stay in use while no name server responds.
package route
