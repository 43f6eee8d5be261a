// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package retry records who owns each retry topic, because the names are ambiguous: see protocol.RetryOwner.
//
// The record is an attribute of the topic, so it is replicated, backed up and deleted with the topic, and Java brokers keep it. A consumer
// group always owns %RETRY%GROUP, because its pull consumers compute that name. POP consumers get %RETRY%GROUP_TOPIC if nobody else owns
// it, and otherwise %RETRY%GROUP+TOPIC.
//
// A topic is shared if a group is created that needs a name of POP consumers, or if a Java broker or an older version has mixed the retries
// of several owners. Package pop then moves its retries out. Until then the topic is not deleted with either owner, and Filter separates
// the messages.
package retry
