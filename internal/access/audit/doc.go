// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package audit stores who has changed what, and who was refused, for all entry points of a process.
//
// The log has two series of files with one JSON object per line. audit.log has the changes and everything from the console. refusals.log
// has the refusals at the other ports. Anybody can cause those, so they must not displace the changes.
//
// RocketMQ: the logger RocketmqAuthAudit. See docs/operate/audit.md.
package audit
