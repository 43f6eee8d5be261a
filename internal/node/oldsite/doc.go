// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package oldsite prepares a server's data directory when its cluster, which used to serve clients, becomes a mirror of
// another cluster. For example:
//  1. Cluster A serves the clients, and cluster B is its mirror.
//  2. B is promoted, and serves the clients from then on.
//  3. The servers of A restart as a mirror of B. Their directories still hold A's old data.
//
// The server cannot continue from its old data, because its controller state, epochs, topics and offsets differ from
// those of the promoted cluster. So it copies the promoted cluster from the beginning. Nothing is deleted: the old
// files are renamed to before-mirror-TIME.NAME.
//
// An old commit log may end with messages that the promoted cluster never received. These messages are copied to
// truncated/before-mirror-TIME, so that an operator can recover them with 'goddard message restore'.
package oldsite
