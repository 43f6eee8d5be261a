// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package resolve connects to servers by host name. It caches addresses, so that a slow or failed DNS server does not
// prevent connections between servers that have reached each other before.
//
// A DNS lookup runs in the background, independently of the attempts to connect. The reason is that the system
// waits five seconds before it asks its next DNS server, and an attempt to connect times out sooner. If the lookup
// ended with the attempt, it would never reach the second DNS server.
//
// Each name keeps its last good addresses. While the answer stays the same, the name is looked up less and less
// often.
//
// A connection is called unconfirmed if it was made to a cached address while DNS did not answer. That address may
// belong to another server by now, so the connection is closed if the next DNS answer does not contain the address.
package resolve
