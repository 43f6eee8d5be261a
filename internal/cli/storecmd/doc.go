// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package storecmd implements the offline tools, which work on the files of a message store and need no running server.
// The command "dump" prints the files. The command "verify" checks them, and can rebuild the consume queues and the key
// index.
//
// Package inspect decodes the files. This package has the flags and formats the output.
package storecmd
