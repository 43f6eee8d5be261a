// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package groupview answers questions about a consumer group in the same terms for pull, POP, FIFO and lite groups: which topics it
// consumes, what is unread and in flight, what became of one message, and what a change of its position does. Requests of tools and
// metrics use only these answers.
//
// A lite group consumes all lite topics of its parent topic, whether or not a client subscribes to them at present. The queues of the
// parent topic itself do not count for it.
//
// The package stores nothing. It reads the offset table, the leases of package pop and the store.
package groupview
