// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package statefile stores small state (topics, groups, offsets, KV settings) in files that survive a crash at any moment.
//
// Write replaces a file completely and keeps the previous generation as its backup, <file>.bak. Load reads the file, or the
// backup if the file is missing or damaged.
//
// A Journal makes single changes durable without writing the complete file again. A JournaledFile combines both: changes go
// to the journal, and a goroutine writes the file from time to time.
//
// RocketMQ: MixAll.string2File and ConfigManager, which write the same files.
package statefile
