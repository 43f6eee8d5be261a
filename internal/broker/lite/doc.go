// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package lite delivers the messages of lite topics. It corresponds to RocketMQ's classes LiteSubscriptionRegistry,
// LiteEventDispatcher and PopLiteMessageProcessor.
//
// A lite topic is an ordered part of a parent topic, such as the messages of one chat. A lite topic is created when its
// first message arrives, and is stored as a light message queue (LMQ). A consumer group is bound to one parent topic,
// and each client of the group subscribes to some of its lite topics. In a wildcard group, each client is subscribed to
// all of them.
//
// This package chooses the lite topic from which a client gets its next messages. For that, it tracks which lite topics
// are "ready": they may have a message for the client. It turns the client's pop request into an ordered pop from a
// ready lite topic. Package pop then reads the messages, and tracks them until they are acknowledged.
//
// This package stores nothing on disk. Clients repeat their subscriptions every 30 seconds, so the broker learns them
// again soon after a restart.
//
// A broker can have a million lite topics, so a loop over all of them is slow. Only the requests that list or reset all
// lite topics run such a loop. Lag and expiry are computed from only the lite topics that have changed. The code in
// catalog.go tracks these changes.
//
// Lock order: catalog.reading, then the locks of other packages, then either catalog.mu or Service.mu.
package lite
