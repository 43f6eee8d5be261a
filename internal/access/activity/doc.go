// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package activity records what users do with their keys. One Log covers all ports of a process.
//
// A [Row] has the number of messages that one key has sent or got from one host in one topic, with the first and the last time. A
// table has the rows of an hour. It is in memory until the hour is over, and is saved to its own file at intervals. While files
// cannot be written, the table stays in use after its hour, so the counts survive, and the memory does not grow.
//
// The log also keeps the last use of each key by each host, so that a list of the users needs no file.
//
// A request is counted once. Package activityroute counts a classic request at the broker that serves it. The other endpoints count
// their clients themselves, and reach the brokers as a server, which is not recorded.
//
// docs/internals/formats/server-files.md describes the files. RocketMQ has nothing like this package.
package activity
