// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package audit writes the audit log, which records who has changed what and whose requests were refused. One log
// covers all ports of a process.
//
// The log consists of two series of files, with one JSON object per line. audit.log records the changes, and all
// entries from the web console. refusals.log records the requests that were refused at the other ports.
//
// Each series deletes its old files as new files fill up, and anybody can cause a refusal. If refusals and changes
// shared a series, a flood of refusals would push out the records of the changes.
//
// RocketMQ: the logger RocketmqAuthAudit. See docs/operate/audit.md.
package audit
