// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package learnt

// Kind says what a fact means. It is stored, so it must never change. docs/internals/formats/state-files.md lists the kinds.
type Kind string

// The kinds of facts. Each comment names the fields of the Key that the kind uses, and the value.
const (
	// Identity has the random id of Topic or of Group, by which the token of a plan recognizes it.
	Identity Kind = "identity"
	// Abandoned says that Group has stopped reading Topic, if the value is empty. Otherwise the value is the time at which
	// the group has returned, in Unix milliseconds. Its older messages are then optional.
	Abandoned Kind = "abandoned"
	// ReadsInOrder says that Group locks queues of Topic, or pops it in order. Package inorder has the values.
	ReadsInOrder Kind = "in-order"
	// AwaitedBroadcaster says that the client Name of Group has not yet pulled some new queues of Topic. Package newqueue
	// has the value.
	AwaitedBroadcaster Kind = "broadcaster"
	// Unsettled says that Topic is new, and that another broker group has not yet named its readers. The value is empty.
	Unsettled Kind = "unsettled"
	// Resent says which dead letters of Topic were sent again. With a Name, the value is a protocol.ResentBlock as JSON.
	// Without one, it lists the names of the topic's blocks.
	Resent Kind = "resent"
	// KeptLimits has no other field. The value has the old settings that the master keeps in force, as a JSON object.
	KeptLimits Kind = "keptLimits"
	// HadGroup says that a group's offsets in Topic were deleted, so the topic has no first group. The value is empty.
	HadGroup Kind = "had-group"
	// MemberExpired says that the member Name of the broadcasting Group has expired. The value is the time, in Unix milliseconds.
	MemberExpired Kind = "member-expired"
	// Namespace says to which namespace Topic is bound. The value is its escaped name, or * if several share the topic.
	Namespace Kind = "namespace"
	// BindsFrom says which topics get bound to a namespace. The value is the lowest topic.Config.Since of these.
	BindsFrom Kind = "binds-from"
)
