// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

// What commands need under access control.
const (
	CheckRights  = "the role viewer, Sub or Get on the group, or Get on Group:* to check all groups"
	PauseRights  = "the role operator, or Get on Cluster:*, List on Group:*, and Get and Update on the group"
	ChangeRights = "the role operator, or Get on Cluster:*, List on Group:*, and Create on the group; " +
		"a lane also needs Create on its base"
	DeleteRights = "the role admin, or Get on Cluster:*, List on Group:*, and Get and Delete on the group; " +
		"a lane also needs Create on its base"
	ReplayRights = "Sub on the group and on its topics, Get on Cluster:*, and List on Group:*"
	OffsetRights = "the role operator, or Get on Cluster:*, List on Group:*, and Get and Update on the group and the topic; a dead letter also needs Sub on the topic"
)
