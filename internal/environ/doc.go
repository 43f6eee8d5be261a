// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package environ gives a server access to its machine: the network, the file system, the wall clock, the time since
// boot, the boot id, and the directories or S3 buckets that hold backups and tiered messages.
//
// Each server process has one Env. The process passes the fields of that Env to the components that it runs, such as
// the broker and the name server. The zero Env uses the real machine. Package test/simulation/cluster fills an Env with
// simulations, so that it can run whole clusters in one process and in virtual time.
//
// The file system of an Env is used only for the data of a server. Other files are always on the real machine: the
// files that an operator supplies (settings, keys and certificates), the audit log, and the files of the console.
package environ
