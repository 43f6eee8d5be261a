// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "strings"

// AttrRetryGroups is the attribute of a retry topic that records its owners: names of groups, separated by blanks. Only brokers set it.
const AttrRetryGroups = "retry.groups"

// RetryOwner identifies the consumers whose retries a topic holds. The name of the topic does not: %RETRY%a_b_c fits group a_b popping
// topic c, group a popping topic b_c, and the pull consumers of group a_b_c.
type RetryOwner struct {
	Group string
	Topic string // the topic that the group pops; "" for pull consumers, who have one retry topic for all their topics
}

// RetryOwnerFor returns the owner that a group would be of a retry topic, or false if the name does not fit the group.
func RetryOwnerFor(name, group string) (RetryOwner, bool) {
	if topic, mark := SplitPopRetryTopic(group, name); mark != NotRetried {
		return RetryOwner{Group: group, Topic: topic}, true
	}
	return RetryOwner{Group: group}, name == RetryTopic(group)
}

// RetryOwners returns the owners that the settings of a topic record. The result is empty for a retry topic that only pull consumers have
// used, or that a Java broker holds, unless the name has the unambiguous form %RETRY%GROUP+TOPIC.
func RetryOwners(name string, attributes map[string]string) (owners []RetryOwner) {
	groups := attributes[AttrRetryGroups]
	if group, _, found := strings.Cut(GroupOfRetryTopic(name), "+"); found {
		groups = group
	}
	for group := range strings.FieldsSeq(groups) {
		if owner, ok := RetryOwnerFor(name, group); ok {
			owners = append(owners, owner)
		}
	}
	return owners
}
