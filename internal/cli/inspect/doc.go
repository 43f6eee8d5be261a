// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package inspect reads the files of a store without a broker. It implements goddard dump, which prints them, and goddard
// verify, which compares them with each other.
//
// It opens files read-only, does not trust sizes in the files, and continues after damaged parts. The memory does not
// depend on the size of the log: it needs a block per file and some KiB per queue.
//
// Queues and index are derived from the commit log, so Rebuild can create them again. A finding is a fault with its position
// and remedy. A note is a finding that the next start of a broker repairs, or that needs no action.
//
// The formats are described in docs/internals/formats. The decoders are those of package store. The corresponding commands of
// RocketMQ's mqadmin are DumpCompactionLogCommand and QueryConsumeQueueCommand.
package inspect
