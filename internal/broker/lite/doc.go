// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package lite delivers the messages of lite topics (RocketMQ: LiteSubscriptionRegistry, LiteEventDispatcher,
// PopLiteMessageProcessor).
//
// A lite topic is an ordered part of a parent topic, such as the messages of one chat. A lite topic is created when its
// first message arrives, and is stored as a light message queue (LMQ). A consumer group is bound to one parent topic,
// and each client of the group subscribes to some of its lite topics. In a wildcard group, each client is subscribed to
// all of them.
//
// Package pop keeps track of the messages in flight: a client's pop request becomes an ordered pop from the queue of
// one of the lite topics that the client subscribes to. This package only tracks which queues are "ready", which means
// that they may have a message for a client. The package stores nothing on disk. After a restart it soon knows the
// subscriptions again, because clients repeat them every 30 seconds.
//
// A broker can have a million lite topics, and visiting them all is slow. So the only requests that visit every lite
// topic are those that list or reset all of them. Lag and expiry are computed from the catalog (catalog.go), which
// records the lite topics that have changed.
//
// Lock order: catalog.reading, then the locks of other packages, then either catalog.mu or Service.mu.
package lite
