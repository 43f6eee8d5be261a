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
// A lite topic is called "ready" if it may have a message for a client. When the client sends a pop request, this
// package chooses a ready lite topic. Package pop then reads the messages, and tracks them until they are acknowledged.
// The pop is always an ordered pop, because the messages of a lite topic must be consumed in order.
//
// This package stores nothing on disk. Clients repeat their subscriptions every 30 seconds, so the broker learns them
// again soon after a restart.
//
// A broker can have a million lite topics, so a loop over all of them is slow. Only the requests that list or reset all
// lite topics run such a loop. The code in catalog.go tracks which lite topics have changed, so that lag and expiry can
// be updated without visiting them all.
//
// Lock order: catalog.reading, then the locks of other packages, then either catalog.mu or Service.mu.
package lite
