// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"slices"
)

// DeleteTopicListBody is the body of DELETE_TOPIC_IN_BROKER_LIST (5002), which RocketMQ has since 5.5.1.
type DeleteTopicListBody struct {
	TopicList DeletionList `json:"topicList"`
}

// DeleteGroupListBody is the body of DELETE_SUBSCRIPTION_GROUP_LIST (5003), which RocketMQ has since 5.5.1.
type DeleteGroupListBody struct {
	CleanOffset   bool         `json:"cleanOffset"`
	GroupNameList DeletionList `json:"groupNameList"`
}

// PartialDeletion is the body of an error response to request 5002 or 5003, if the deletion had begun. Goddard only.
type PartialDeletion struct {
	Deleted []string `json:"deleted"`
}

// DeletionList has the names of the topics or consumer groups that a request deletes.
type DeletionList []string

// MaxDeletionList is the largest number of names in a DeletionList. The audit log gets an entry for each name, and all
// entries must fit into its queue.
const MaxDeletionList = 2000

// Names returns the sorted names without repetitions, or an error if the list is empty or too long.
func (l DeletionList) Names() ([]string, error) {
	if len(l) == 0 || len(l) > MaxDeletionList {
		return nil, Errorf(InvalidParameter, "the list has %d names: send 1 to %d in a request", len(l), MaxDeletionList)
	}
	return slices.Compact(slices.Sorted(slices.Values(l))), nil
}
