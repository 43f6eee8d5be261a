// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package retry records which consumers own each retry topic. The name of a retry topic does not show its owner. For
// example, %RETRY%a_b may belong to the pull consumers of the group "a_b", or to the POP consumers of the group "a"
// that read the topic "b". See protocol.RetryOwner.
//
// Which consumers own a retry topic is stored as an attribute of that topic. So this information is replicated, backed
// up and deleted together with the topic, and Java brokers preserve it.
//
// The topic %RETRY%GROUP always belongs to the pull consumers of GROUP. They compute that name themselves, so the
// broker cannot give them another topic. For POP consumers, the broker chooses the name: normally %RETRY%GROUP_TOPIC,
// or %RETRY%GROUP+TOPIC if the first name is taken.
//
// Two consumer groups can still end up with the same retry topic, if the POP consumers took the name first. For
// example, the group "a" reads the topic "b" with POP, and gets %RETRY%a_b. If a group named "a_b" is created later,
// its pull consumers use %RETRY%a_b too. A Java broker or an older release may also have left such a shared topic.
//
// When two groups share a retry topic, package pop moves the retries of the POP consumers to another topic. Until that
// is done, the type Filter gives each group only its own messages, and deleting one of the groups does not delete the
// topic.
package retry
