// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package blocksum keeps checksums for files whose format has none, such as consume queues and the key index. RocketMQ
// has no counterpart. docs/internals/formats/checksums.md describes the format.
//
//   - A block is a part of a file. Each block has one checksum. A Layout says where the blocks begin.
//   - A Table holds the checksums of one file, or of one sequence of files.
//   - A Dir holds any number of tables in a few shared files (package pack). So a table needs no file and no file
//     descriptor of its own.
//
// A checksum may cover only the first bytes of a block, for example if the block is not full yet.
//
// When data is appended to a block, the checksum is updated from the new bytes in memory, not from the disk. The bytes
// on the disk might already be damaged, and a checksum computed from them would hide the damage.
//
// Losing checksums is not an error: bytes without a checksum pass verification. The data stays readable even if the
// checksum files are damaged or cannot be written. That is why the methods that change a Table return no error.
//
// A checksum can also be outdated, for example after a power cut. So ErrMismatch does not prove that a block is
// damaged. To find out, the caller must compare the block with the data from which it was built, such as the commit
// log.
package blocksum
