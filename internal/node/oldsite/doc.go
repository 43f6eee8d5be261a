// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package oldsite prepares the data directory of a server after the mirror of its cluster was promoted, so that the
// server can come back as a mirror of the promoted cluster.
//
// The old directory has controller state, election epochs and tables that the promoted cluster does not share, so the
// server must copy that cluster from the beginning. Nothing is deleted: the old files are renamed to
// before-mirror-TIME.NAME. The end of each log may have messages that the promoted cluster never received. This part,
// the tail, is also copied to truncated/before-mirror-TIME, where 'goddard message restore' can read it.
package oldsite
