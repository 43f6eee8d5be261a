// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package segment stores a long sequence of bytes in files of equal size. The name of each file is the offset of its
// first byte.
//
// The type Files represents one sequence of bytes and the files that store it. New files are added at the end of the
// sequence, and old files are removed from its beginning. Each file gets its final size when it is created, and the
// parts that were not written read as zeros. If a file is removed during a read, that read can still finish.
//
// The type Handles limits the total number of open files. Several values of type Files can share one such limit.
//
// The corresponding classes of RocketMQ are MappedFileQueue and MappedFile. Unlike those, this package does not map
// files into memory.
package segment
