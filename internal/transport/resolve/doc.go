// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package resolve connects to servers by name, so that a DNS server that is slow or silent does not separate servers that have found
// each other before.
//
// A look-up runs apart from the attempts to connect, whose time limits are shorter than the 5 s after which the system asks its next DNS
// server. Each name keeps its last good addresses, and is looked up less and less often while the answer stays the same.
//
//   - unconfirmed connection: it was made to a last good address while the name had no answer. The address may belong to another
//     server by now, so the connection is closed if the next answer lacks the address.
package resolve
