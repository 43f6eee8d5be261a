// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package oldsite prepares the data directory of a server whose mirror was promoted, so that the server can return as a mirror.
//
// The directory has controllers, epochs and tables that the new source does not share, so the server copies that source from the start.
// Nothing is deleted: the old files are renamed to before-mirror-TIME.NAME. The tail of each log, which the promoted site never got,
// is also copied to truncated/before-mirror-TIME, for 'goddard message restore'.
package oldsite
