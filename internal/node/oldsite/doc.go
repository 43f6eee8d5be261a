// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package oldsite prepares a server's data directory when the server's cluster and its mirror swap roles. The
// mirror was promoted and now serves the clients. The server now starts again, as a mirror of that promoted
// cluster.
//
// The old directory has controller state, election epochs and tables of topics and offsets that differ from those of
// the promoted cluster, so the server must copy that cluster from the beginning. Nothing is deleted: the old files are
// renamed to before-mirror-TIME.NAME. The end of each log may have messages that the promoted cluster never received.
// These messages are also copied to truncated/before-mirror-TIME, where 'goddard message restore' can read them.
package oldsite
