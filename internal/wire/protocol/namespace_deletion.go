// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// DeleteNamespaceHeader is the header of DELETE_NAMESPACE, which begins or finishes the deletion of a namespace. In
// between, the tool deletes what GET_NAMESPACE_CONTENTS lists.
type DeleteNamespaceHeader struct {
	Namespace string `header:"namespace,required"`
	Finish    bool   `header:"finish"`
}

// NamespaceContentsHeader is the header of GET_NAMESPACE_CONTENTS.
type NamespaceContentsHeader struct {
	Namespace string `header:"namespace,required"`
	Count     bool   `header:"count"` // asks for NamespaceContents.Messages, which may take seconds
}

// MaxListedLightQueues limits NamespaceContents.LightQueues.
const MaxListedLightQueues = 1000

// NamespaceContents lists what a namespace has at one master. All lists are sorted.
type NamespaceContents struct {
	// Topics has the physical offset at which each topic was created, by name. It includes retries and dead letters.
	Topics map[string]int64 `json:"topics"`
	// LightQueues leaves out the lite topics, which go with their parents.
	LightQueues []string `json:"lightQueues"`
	Lanes       []string `json:"lanes"`
	// Groups has the other groups, also those of which only offsets are left.
	Groups []string `json:"groups"`
	// OtherReaders has the groups outside of the namespace that read its topics.
	OtherReaders []string `json:"otherReaders"`
	Members      int64    `json:"members"` // counts the connected members of the lanes and groups
	// Known is true if the namespace has limits of its own, or if its deletion has begun.
	Known    bool              `json:"known"`
	Messages NamespaceMessages `json:"messages"`
}

// NamespaceMessages counts the messages of a namespace.
type NamespaceMessages struct {
	Stored       int64 `json:"stored"` // includes retries and dead letters
	Unread       int64 `json:"unread"` // counts a message once for each group that has not read it
	DeadLetters  int64 `json:"deadLetters"`
	Timed        int64 `json:"timed"` // includes delayed messages, and retries that are not due
	Transactions int64 `json:"transactions"`
	Arrived      int64 `json:"arrived"`   // is the sum of the ends of all queues
	Uncounted    int64 `json:"uncounted"` // counts the delayed messages whose topic is not known
}
