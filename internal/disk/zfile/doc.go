// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package zfile stores a file of a fixed size in compressed blocks. It can be read and written at any offset.
// docs/internals/formats/commitlog.md describes the format.
//
//   - A block is a piece of the plain content, BlockSize bytes long.
//   - A frame is one version of a block, with a head that names the block. Frames are only added at the end of the file,
//     and the last frame of a block is the valid one.
//   - The table at the start of the file has an entry for each block, which locates that frame. Entries are read when
//     they are needed, so an open file takes no memory for them. Several files share one Cache of blocks.
//
// # Writes
//
// A write appends new frames, syncs them, and then changes their entries. So after a crash, each block has its old or
// its new content. A block that is written as a whole is compressed. A block that is written in part becomes a loose
// frame: plain bytes without a checksum, which later writes change in place, as in a plain file. So small writes add
// only one frame for each block. A write that changes nothing adds nothing.
//
// # Damage
//
//   - One flipped bit in a frame is located with the frame's CRC, and corrected. In a loose frame, it stays one bit.
//   - A block with other damage reads as zeros, and so does one that is cut off. So the content must have checksums of
//     its own. Such zeros are never cached.
//   - If the disk cannot read a block, the caller gets that error.
//   - Damaged entries are rebuilt from the heads of the frames, and a damaged head from its entry. The rebuilt table
//     stays in memory until the file is closed, because it may not be possible to write it.
//   - A damaged header is replaced, because the caller knows the size.
//
// Corrections are written back, unless the file is read-only.
//
// RocketMQ has no counterpart.
package zfile
