// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file has the bodies of the requests about coordinated groups, which only Goddard has. The members of such a group
// divide the work themselves, and one master keeps them in step. Package coordinate describes the rules.

package protocol

// Causes for which a request about a coordinated group is refused. The response code is IllegalOperation.
const (
	ErrNotCoordinator   Cause = "this broker does not coordinate the group now"
	ErrUnknownMember    Cause = "the member is not in the group"
	ErrOldGeneration    Cause = "the generation of the member has ended"
	ErrRebalancing      Cause = "the group divides its work anew"
	ErrFencedInstance   Cause = "another member has taken over the instance id"
	ErrNoCommonProtocol Cause = "the members have no protocol in common"
	ErrSessionTimeout   Cause = "the session timeout is not allowed"
	ErrGroupFull        Cause = "the group is too large"
	ErrOtherProtocol    Cause = "the group has members of another protocol"
	ErrNotCoordinable   Cause = "members that divide the work themselves cannot use the group"
	ErrStalePosition    Cause = "the offset is from before a reset, or from a deleted topic"
)

// NoGeneration is the generation of a client that is no member.
const NoGeneration = -1

// GroupMember identifies the sender of a request. It is the body of GROUP_HEARTBEAT and LEAVE_GROUP.
type GroupMember struct {
	Group string `json:"group"`
	ID    string `json:"id,omitempty"` // chosen by the coordinator
	// Instance is the name of a static member, which keeps its work across a restart. It is "" for other members.
	Instance   string `json:"instance,omitempty"`
	Generation int32  `json:"generation"`
	// Commits is true in a heartbeat that asks whether the member may commit, and in a LEAVE_GROUP after a refused commit.
	Commits bool `json:"commits,omitempty"`
}

// GroupProtocol is a way to divide the work that a member supports. Brokers do not read Metadata.
type GroupProtocol struct {
	Name     string `json:"name"`
	Metadata []byte `json:"metadata,omitempty"`
}

// JoinGroupBody is the body of JOIN_GROUP. The response is a JoinedGroup, and comes when all members have joined.
type JoinGroupBody struct {
	GroupMember
	Client string `json:"client,omitempty"` // the name that the client has chosen
	Addr   string `json:"addr,omitempty"`   // ip:port
	// AsksForID is true if a new member wants its id first, and then joins with it.
	AsksForID       bool            `json:"asksForId,omitempty"`
	SessionMillis   int32           `json:"sessionMillis"`
	RebalanceMillis int32           `json:"rebalanceMillis"`
	ProtocolType    string          `json:"protocolType"`
	Protocols       []GroupProtocol `json:"protocols"`        // the preferred one first
	Topics          []string        `json:"topics,omitempty"` // to which the member subscribes
}

// JoinedGroup is the response to JOIN_GROUP. With NoGeneration, it only has the id for which the member has asked.
type JoinedGroup struct {
	ID         string `json:"id"`
	Generation int32  `json:"generation"`
	Protocol   string `json:"protocol,omitempty"`
	Leader     string `json:"leader,omitempty"`
	// Members is set only for the leader.
	Members []CoordinatedMember `json:"members,omitempty"`
	// Assigned is true if a static member has returned to a generation whose work is divided already.
	Assigned bool `json:"assigned,omitempty"`
}

// QueueSet names some queues of a topic at one broker group.
type QueueSet struct {
	Topic  string  `json:"topic"`
	Broker string  `json:"broker"`
	IDs    []int32 `json:"ids"`
}

// CoordinatedMember describes a member. Each request sets only the fields that its receiver needs.
type CoordinatedMember struct {
	ID       string `json:"id"`
	Instance string `json:"instance,omitempty"`
	Client   string `json:"client,omitempty"`
	Addr     string `json:"addr,omitempty"`
	Metadata []byte `json:"metadata,omitempty"`
	// Assignment is the member's work, which brokers do not read. Queues has the queues in it, for tools.
	Assignment []byte     `json:"assignment,omitempty"`
	Queues     []QueueSet `json:"queues,omitempty"`
}

// SyncGroupBody is the body of SYNC_GROUP. The response is a CoordinatedGroup with the sender as its only member, and
// comes when the leader has sent the assignments.
type SyncGroupBody struct {
	GroupMember
	Assignments []CoordinatedMember `json:"assignments,omitempty"`
}

// GroupPhase is the state of a coordinated group.
type GroupPhase string

// The values of GroupPhase.
const (
	PhaseMissing   GroupPhase = "missing" // the group does not exist
	PhaseEmpty     GroupPhase = "empty"
	PhaseJoining   GroupPhase = "joining"
	PhaseAssigning GroupPhase = "assigning"
	PhaseStable    GroupPhase = "stable"
)

// CoordinatedGroup is the response to DESCRIBE_COORDINATED_GROUP, whose body is a GroupMember with only a group.
type CoordinatedGroup struct {
	Group        string              `json:"group"`
	Phase        GroupPhase          `json:"phase"`
	ProtocolType string              `json:"protocolType,omitempty"`
	Protocol     string              `json:"protocol,omitempty"`
	Members      []CoordinatedMember `json:"members,omitempty"`
}

// CoordinatedGroups is the response to LIST_COORDINATED_GROUPS. It has the groups of a master, without their members.
// Those that the master does not coordinate are in PhaseEmpty.
type CoordinatedGroups struct {
	Groups []CoordinatedGroup `json:"groups"`
}

// Roster is the body of PUBLISH_ROSTER, with which a coordinator tells each master who is in a group. The response is a
// RosterReceipt, or SUBSCRIPTION_GROUP_NOT_EXIST if the master neither has nor creates the group.
type Roster struct {
	Group       string `json:"group"`
	Coordinator string `json:"coordinator"` // the name of its broker group
	// Run is chosen at random when the group gets its first member. Version orders the rosters of one run.
	Run     string              `json:"run"`
	Version int64               `json:"version"`
	Topics  []string            `json:"topics,omitempty"`
	Members []CoordinatedMember `json:"members,omitempty"`
	// SavedVersion is the SavedGroup.Version that the masters should have, or 0. Saved is set only for one that lacks it.
	SavedVersion int64       `json:"savedVersion,omitempty"`
	Saved        *SavedGroup `json:"saved,omitempty"`
}

// RosterReceipt is the response to PUBLISH_ROSTER.
type RosterReceipt struct {
	Lacks bool `json:"lacks,omitempty"` // the master asks for Roster.Saved
}

// SavedGroup has all that a new coordinator needs to continue a group. Without members, it says that the group has ended.
// It is the response to GET_SAVED_GROUP, whose body is a GroupMember with only a group. It must not be modified.
type SavedGroup struct {
	// Version orders the states of a group, whichever coordinator has made them. It is 0 if the master has none.
	Version    int64         `json:"version"`
	Stable     bool          `json:"stable,omitempty"` // otherwise the members must divide their work anew
	Generation int32         `json:"generation,omitempty"`
	Protocol   string        `json:"protocol,omitempty"`
	Leader     string        `json:"leader,omitempty"`
	Members    []SavedMember `json:"members,omitempty"`
}

// SavedMember is a member of a SavedGroup.
type SavedMember struct {
	ID       string            `json:"id"`
	Joined   *JoinGroupBody    `json:"joined"`
	Assigned CoordinatedMember `json:"assigned"`
}

// GroupOffsets is the body of COMMIT_OFFSETS and FETCH_OFFSETS, and of their responses. It concerns one broker group.
type GroupOffsets struct {
	Group string `json:"group"`
	// Member is the id of the member that commits, or "" for a client that is no member.
	Member string `json:"member,omitempty"`
	// All is true in a request for all offsets of the group.
	All     bool          `json:"all,omitempty"`
	Offsets []GroupOffset `json:"offsets"`
}

// NoOffset is the offset of a group that has none. Committing it removes the offset.
const NoOffset = -1

// GroupOffset is the offset of a group in a queue.
type GroupOffset struct {
	Topic   string `json:"topic"`
	QueueID int32  `json:"queueId"`
	Offset  int64  `json:"offset"`
	Note    string `json:"note,omitempty"` // a text that the client keeps with the offset
	// Code and Remark are set in a response if this offset was refused.
	Code   int32  `json:"code,omitempty"`
	Remark string `json:"remark,omitempty"`
}

// Err returns why the offset was refused, or nil.
func (o *GroupOffset) Err() error {
	if o.Code == Success {
		return nil
	}
	return &Error{Code: o.Code, Remark: o.Remark}
}

// Refuse returns the response to a request about a coordinated group that is refused for a cause.
func (c Cause) Refuse(format string, a ...any) *Error {
	return Errorf(IllegalOperation, string(c)+": "+format, a...)
}
