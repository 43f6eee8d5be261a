// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package storecmd implements the offline tools, which work on the files of a message store and need no running server.
// The command "dump" prints the files. The command "verify" checks them, and can rebuild the consume queues and the key
// index.
//
// This package defines the flags of the commands and formats their output. Package inspect decodes the store's files.
package storecmd
