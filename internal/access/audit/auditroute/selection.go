// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auditroute

// Which requests are recorded. A new request of servers or administrators is recorded unless it is listed here.

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var (
	// betweenServers are sent all the time. A change of the metadata is recorded by the server that got the request for it.
	betweenServers = []int32{
		protocol.RegisterBroker, protocol.UnregisterBroker, protocol.QueryDataVersion, protocol.BrokerHeartbeat, protocol.DeclareOrigin,
		protocol.GetAllConsumerOffset, protocol.GetAllDelayOffset, protocol.GetAllMessageRequestMode, protocol.GetState, protocol.GetDamagedLog,
		protocol.GetLog, protocol.ReadCompacted, protocol.ReadSegments, protocol.AskForRoom, protocol.ReadQueues, protocol.ClaimCredit,
		protocol.GetGroupDemand, protocol.ExchangeBrokerHAInfo, protocol.NotifyBrokerRoleChanged, protocol.PushReplyMessageToClient,
		protocol.ControllerAlterSyncStateSet, protocol.ControllerRegisterBroker, protocol.ControllerGetNextBrokerID, protocol.ControllerApplyBrokerID,
		protocol.ControllerChangeMetadata, protocol.ControllerJoin, protocol.ControllerRaftMessage, protocol.ControllerGetUpgrade,
	}
	// withoutSecrets need the role admin, but change nothing and return no secret.
	withoutSecrets = []int32{
		protocol.AuthGetACL, protocol.AuthListACL, protocol.ExplainAccess, protocol.ListRefusals, protocol.ReadAuditLog,
		protocol.GetClusterActivity,
	}
	// ofDirectory change users. The directory reports those that succeed, because it knows what they mean.
	ofDirectory = []int32{
		protocol.AuthCreateUser, protocol.AuthUpdateUser, protocol.AuthDeleteUser, protocol.AuthCreateACL, protocol.AuthUpdateACL, protocol.AuthDeleteACL,
		protocol.ChangeUser,
	}
	// copiedBySlaves return all secret keys. Slaves, mirrors and proxies ask every few seconds, so there is one entry a minute for each user and host.
	copiedBySlaves = []int32{protocol.ListUsers, protocol.AuthListUser, protocol.ReadForMirror}
)

// Records reports whether requests of a route can change something or return secrets, and so are recorded.
func Records(r *router.Route) bool {
	switch r.Access.Action {
	case router.Create, router.Update, router.Delete:
		return true
	case router.Internal, router.Manage:
		return !slices.Contains(betweenServers, r.Code) && !slices.Contains(withoutSecrets, r.Code)
	}
	return false
}

// isRoutine reports whether a request of a recorded route is left out. It reads the fields as the handler does.
func isRoutine(req *remoting.Command) bool {
	switch req.Code {
	case protocol.ListUsers:
		return req.Fields.Text("secrets") != "true"
	case protocol.ReadBackup: // BEGIN_BACKUP stands for the other parts
		var h protocol.ReadBackupHeader
		return header.Decode(req.Fields, &h) == nil && h.Part != protocol.BackupSecrets && h.Part != protocol.BackupPasswords
	case protocol.ReadForMirror:
		var h protocol.ReadForMirrorHeader
		return header.Decode(req.Fields, &h) == nil && h.Part != protocol.MirrorMetadata
	case protocol.ControllerElectMaster: // a broker without a master asks until there is one
		var h protocol.ElectMasterRequest
		return header.Decode(req.Fields, &h) == nil && !h.Designate && h.ResignedEpoch == 0 && h.BrokerID >= 0
	}
	return false
}
