// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package resolve connects to servers by host name. It caches addresses, so that a slow or failed DNS server does not
// prevent connections between servers that have reached each other before.
//
// For each host name, the cache keeps the addresses from the last successful lookup. Lookups run in the background, and
// are repeated to notice new addresses.
//
// While DNS does not answer, new connections go to cached addresses. The code calls these connections "unconfirmed",
// because a cached address may belong to another server by now. When DNS answers again, each unconfirmed connection is
// closed if its address is not in the answer.
package resolve
