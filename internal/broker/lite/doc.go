// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package lite delivers the messages of lite topics (RocketMQ: LiteSubscriptionRegistry, LiteEventDispatcher, PopLiteMessageProcessor).
//
// A lite topic is an ordered part of a parent topic, such as one chat. It exists from its first message on, as a light message queue
// (LMQ). A group is bound to one parent topic, and each of its clients subscribes to some lite topics. In a wildcard group, each client
// has all of them.
//
// Package pop keeps the messages in flight: a pop of a client is an ordered pop from one of its queues. This package only tracks which
// queues are ready, that is, may have a message for a client. It stores nothing: clients repeat their subscriptions every 30 s.
//
// A broker can have a million lite topics, so only requests that list or reset all of them visit all of them. Lag and expiry use the catalog
// (catalog.go), which knows what has changed.
//
// Lock order: catalog.reading, the locks of other packages, then either catalog.mu or Service.mu.
package lite
