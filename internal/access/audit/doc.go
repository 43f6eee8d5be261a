// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package audit writes the audit log, which records who has changed what and whose requests were refused. One log
// covers all ports of a process.
//
// The log consists of two series of files, with one JSON object per line:
//   - audit.log records administrative changes, for example to users or quotas. All entries from the web console also
//     go here, even those about refused requests.
//   - refusals.log records all other refused requests.
//
// Refusals have their own files so that they cannot push the records of changes out of the log. Anybody can cause a
// flood of refusals, and each series deletes its oldest files to make room for new ones.
//
// The audit log corresponds to RocketMQ's logger RocketmqAuthAudit. docs/operate/audit.md describes it for operators.
package audit
