// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package segment stores a long sequence of bytes in files of the same size. Each file is named by the offset of its first
// byte.
//
// Files is one such sequence. Files are added at its end and removed from its beginning. All files get their final size when
// they are created; parts that were not written read as zero. A Handles limits the number of open files of all sequences
// that share it. A file that is removed during a read stays readable for that reader.
//
// RocketMQ: MappedFileQueue and MappedFile, but without memory mapping.
package segment
