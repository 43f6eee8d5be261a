// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package namespaceusage measures what each namespace stores and how much traffic it has, and refuses the sends of one that
// has reached its limit of stored bytes. See docs/operate/quotas.md. RocketMQ has nothing like it.
//
// The package stores nothing. A Meter derives the stored bytes from the queues and from the waiting messages, which all
// replicas have. So the figures are the same after a restart, a failover or a restore. It measures only when it is asked.
//
// The Budget of each master adds up the Meters of all masters. A master that does not answer counts as empty, so the sum
// is never too high because of an outage. Without a limit, a Budget does nothing.
package namespaceusage
