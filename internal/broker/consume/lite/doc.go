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
// Slaves get the subscriptions through the log (copies.go), and a master that stays one keeps them across a planned
// restart (file.go). After a crash of all brokers, the clients repeat their subscriptions within 30 seconds.
//
// A broker can have a million lite topics, so a loop over all of them is slow. Only the requests that list or reset all
// lite topics run such a loop. The code in catalog.go tracks which lite topics have changed, so that lag and expiry can
// be updated without visiting them all.
//
// Lock order: catalog.reading or Service.recording, then the locks of other packages, then Service.mu, then catalog.mu.
package lite
