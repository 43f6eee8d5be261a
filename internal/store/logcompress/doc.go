// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package logcompress decides which files of the commit log are compressed, and when. Package disk/segment does the
// work. Each broker decides for itself, and offsets do not change. RocketMQ has no counterpart.
//
// A file is compressed when it is full, its records are confirmed and in their queues, and its newest message is older
// than compressLogAfter. A checkpoint covers it first, and all its records must be intact. While the disk is short of
// space, the age does not count, and package retention lets compression go before removals.
//
// While the disk has room, the work takes only the processor time that the rest of the process leaves (pace.go). It
// stops while removed files free no space, as under a snapshot, because each copy would only add to the disk.
//
// With a negative compressLogAfter, the files are unpacked, as long as that leaves the disk below every level at which
// messages go or are refused. Nothing is compressed then, so no file goes back and forth.
package logcompress
