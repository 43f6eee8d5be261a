// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package retry records which consumers own each retry topic. The name of a retry topic does not show its owner. For
// example, %RETRY%a_b may belong to the pull consumers of the group "a_b", or to the POP consumers of the group "a"
// that read the topic "b". See protocol.RetryOwner.
//
// The owners are stored in an attribute of the retry topic. So they are replicated, backed up and deleted together with
// the topic, and Java brokers preserve them.
//
// # Names of retry topics
//
// The topic %RETRY%GROUP always belongs to the pull consumers of GROUP. They compute that name themselves, so the
// broker cannot give them another topic. For POP consumers, the broker chooses the name: normally %RETRY%GROUP_TOPIC,
// or %RETRY%GROUP+TOPIC if the first name is taken.
//
// # Shared retry topics
//
// Two consumer groups can end up with the same retry topic, if the POP consumers took the name first:
//  1. The group "a" reads the topic "b" with POP, and gets %RETRY%a_b.
//  2. Later, a group named "a_b" is created. Its pull consumers use %RETRY%a_b too.
//
// A Java broker or an older release may also have left such a shared topic.
//
// When two groups share a retry topic, package pop moves the retries of the POP consumers to another topic. Until that
// is done, the type Filter gives each group only its own messages, and deleting one of the groups does not delete the
// topic.
package retry
