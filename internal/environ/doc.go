// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package environ is what a server uses of its machine: the network, the file system, the wall clock, the boot clock and id, and archives.
//
// A node has one Env, and passes its parts to the roles. The zero Env is the real machine. Package test/simulation/cluster supplies other
// values, and so runs whole clusters in one process and in virtual time.
//
// Env covers the data of a server. Files that an operator supplies (settings, keys, certificates), the audit log and the files of the console
// are always on the real machine.
package environ
