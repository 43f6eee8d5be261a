// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package mirror copies a broker group of another cluster. See docs/operate/mirror.md.
//
//	source     the cluster that is copied, or the master of one of its groups. It never waits for a mirror
//	promotion  the decision of the mirror's controllers that a group stops following and elects a master
//
// A mirror keeps the name of the group and the position of each record, because clients name messages by their position. The rules:
//
//  1. Only confirmed records are read.
//  2. A table with progress is applied when the log has reached it. Progress ahead of the log loses messages; progress behind it repeats them.
//  3. Each new connection compares the last record. The mirror stops if that differs, or if retention has overtaken the mirror.
//  4. A mirror appends nothing of its own. So each of its servers reads the source by itself, and their logs differ only in length.
//  5. Tiered objects are copied to a store of the mirror. Two clusters in one store would delete each other's objects.
//
// RocketMQ has no counterpart.
package mirror
