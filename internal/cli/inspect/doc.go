// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package inspect reads the files of a message store without a broker. It does the work of "goddard dump", which prints
// the files, and of "goddard verify", which compares the files with each other.
//
// To print or verify files, the package opens them read-only, does not trust the sizes that it reads from them, and
// continues after damaged parts. Its memory use does not depend on the size of the commit log: it needs one read buffer
// for each file and a few KiB for each queue.
//
// The function Rebuild repairs a stopped store. It moves damaged consume queues and key index files aside, and creates
// them again from the commit log.
//
// Each problem in the files is reported as a finding, which says what is wrong, where it is, and how to fix it. A
// finding that needs no action is called a note. An example is a problem that the broker repairs by itself at its next
// start.
//
// The file formats are described in docs/internals/formats. The decoders are those of the packages store, staterecord
// and metadata.
//
// The closest counterparts in RocketMQ are the mqadmin classes DumpCompactionLogCommand and QueryConsumeQueueCommand.
package inspect
