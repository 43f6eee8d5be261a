// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package pop hands out messages to consumers that own no queue (POP consumption). See docs/develop/pop.md.
//
// A pop takes the messages at the cursor of a group in a queue, and gives each a lease. The message is in flight, and invisible
// to the group, until a consumer acknowledges it or the lease ends. Then a copy goes to the retry topic, or after the last
// attempt to the dead-letter topic. In an ordered queue the leases lock the queue, and the same messages are delivered again.
// In a group that orders by key, they lock only their keys: see keys.go.
//
//	request ──> Service ──> table ──changes──> journal ──> state record ──committed──> response
//	               │          └──> group offset = lowest unacknowledged offset
//	               └──> polls: requests that wait for a message
//
// The table is a pure state machine, without clock, lock or store: table.go, queue.go, leases.go and change.go. Each change sets
// or removes a value whatever it was before. So a snapshot that was taken while the table changed, followed by all changes from any
// earlier moment on, gives the present state.
//
// The cost follows the traffic: a pop skips drained queues (ready.go), and an idle lite topic has no state here (idle.go).
//
// Lock order: queue.reading, Service.mu, the locks of the offset table and of the log. polls.mu is never held with another lock, and
// readySets.mu is the last one.
//
// RocketMQ: PopMessageProcessor, AckMessageProcessor, ChangeInvisibleTimeProcessor, PopLongPollingService,
// ConsumerOrderInfoManager. There is no counterpart of PopReviveService; revive.go only reads what a Java broker has left.
package pop
