// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package environ gives a server access to its machine: the network, the file system, the wall clock, the time
// since boot, the boot id, and archives.
//
// A node has one Env, and passes the parts of that Env to its roles. The zero Env uses the real machine. Package
// test/simulation/cluster supplies simulated parts, so that it can run whole clusters in one process and in virtual
// time.
//
// The file system of an Env is used only for the data of a server. Other files are always on the real machine: the
// files that an operator supplies (settings, keys and certificates), the audit log, and the files of the console.
package environ
