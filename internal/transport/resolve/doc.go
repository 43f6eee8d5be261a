// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package resolve connects to servers by host name. It caches addresses, so that a slow or failed DNS server does not
// prevent connections between servers that have reached each other before.
//
// A DNS lookup runs in the background and continues after the connection attempt has timed out, so the next attempt can
// use a late answer. For example, if the first of two DNS servers is down:
//  1. The operating system waits five seconds for the first DNS server.
//  2. Meanwhile, the connection attempt times out.
//  3. The operating system asks the second DNS server, and the answer goes into the cache.
//  4. The next connection attempt uses the cached address.
//
// For each host name, the cache keeps the addresses from the last successful lookup. Lookups are repeated to notice new
// addresses. If a lookup returns the same addresses as before, the pause before the next lookup doubles, up to a limit.
//
// While DNS does not answer, new connections go to cached addresses. The code calls these connections "unconfirmed",
// because a cached address may belong to another server by now. When DNS answers again, each unconfirmed connection is
// closed if its address is not in the answer.
package resolve
