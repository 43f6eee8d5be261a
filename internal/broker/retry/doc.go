// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package retry records which consumers own each retry topic. The name of a retry topic does not show its owner. For
// example, %RETRY%a_b may belong to the pull consumers of the group a_b, or to the POP consumers of the group a in the
// topic b. See protocol.RetryOwner.
//
// The owner is stored as an attribute of the topic. So it is replicated, backed up and deleted together with the topic,
// and Java brokers preserve it. A consumer group always owns %RETRY%GROUP, because its pull consumers compute that name
// themselves, so the broker cannot give them another topic. POP consumers get the topic %RETRY%GROUP_TOPIC if it has no
// other owner, and otherwise %RETRY%GROUP+TOPIC.
//
// A retry topic can become shared between owners in two ways. A new consumer group may need a name that POP consumers
// already use. Or a Java broker or an older release may have mixed the retries of several owners in one topic. Package
// pop then moves the retries of POP consumers to another topic. Until that is done, deleting one of the owners does not
// delete the shared topic, and Filter separates the messages of the owners.
package retry
