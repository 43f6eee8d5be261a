// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Routes returns the handlers of all requests that a controller serves. No handler blocks. Brokers and tools may send
// a request to any controller, which forwards the request if only the leader can answer it.
func (c *Controller) Routes() []router.Route {
	internal := router.Internal.On(router.Cluster)
	query := router.Get.On(router.Cluster)
	atLeader := c.forwarder.atLeader
	answeredByLeader := c.forwarder.answeredByLeader
	routes := []router.Route{
		{
			Code:   protocol.BrokerHeartbeat,
			Name:   "BROKER_HEARTBEAT",
			Access: internal,
			Handle: c.heartbeats.heartbeat,
		},
		{
			Code:   protocol.ControllerAlterSyncStateSet,
			Name:   "CONTROLLER_ALTER_SYNC_STATE_SET",
			Access: internal,
			Handle: atLeader(c.registry.alterSyncStateSet),
		},
		{
			Code:   protocol.ControllerElectMaster,
			Name:   "CONTROLLER_ELECT_MASTER",
			Access: internal,
			Handle: atLeader(c.elections.electMaster),
		},
		{
			Code:   protocol.ControllerRegisterBroker,
			Name:   "CONTROLLER_REGISTER_BROKER",
			Access: internal,
			Handle: c.registry.recordingEnded(atLeader(c.registry.registerBroker)),
		},
		{
			Code:   protocol.ControllerGetReplicaInfo,
			Name:   "CONTROLLER_GET_REPLICA_INFO",
			Access: query,
			Handle: answeredByLeader(c.queries.replicaInfo),
		},
		{
			Code:   protocol.ControllerGetMetadataInfo,
			Name:   "CONTROLLER_GET_METADATA_INFO",
			Access: query,
			Handle: c.queries.metadata,
		},
		{
			Code:   protocol.ControllerGetClusterState,
			Name:   "CONTROLLER_GET_CLUSTER_STATE",
			Access: query,
			Handle: c.queries.clusterState,
		},
		{
			Code:   protocol.ControllerAnnounceStop,
			Name:   "CONTROLLER_ANNOUNCE_STOP",
			Access: internal,
			Handle: c.queries.announceStop,
		},
		{
			Code:   protocol.ControllerGetSyncStateData,
			Name:   "CONTROLLER_GET_SYNC_STATE_DATA",
			Access: query,
			Handle: answeredByLeader(c.queries.syncStateData),
		},
		{
			Code:   protocol.CleanBrokerData,
			Name:   "CLEAN_BROKER_DATA",
			Access: internal,
			Handle: atLeader(c.registry.cleanBrokerData),
		},
		{
			Code:   protocol.ControllerGetNextBrokerID,
			Name:   "CONTROLLER_GET_NEXT_BROKER_ID",
			Access: internal,
			Handle: atLeader(c.registry.nextBrokerID),
		},
		{
			Code:   protocol.ControllerApplyBrokerID,
			Name:   "CONTROLLER_APPLY_BROKER_ID",
			Access: internal,
			Handle: atLeader(c.registry.applyBrokerID),
		},
		{
			Code:   protocol.ControllerChangeMetadata,
			Name:   "CONTROLLER_CHANGE_METADATA",
			Access: internal,
			Handle: c.metadata.changeMetadataRequest,
		},
		{
			Code:   protocol.ControllerJoin,
			Name:   "CONTROLLER_JOIN",
			Access: internal,
			Handle: c.admissions.joinRequest,
		},
		{
			Code:   protocol.ControllerRemoveServer,
			Name:   "CONTROLLER_REMOVE_SERVER",
			Access: internal,
			Handle: atLeader(c.membership.removeServer),
		},
		{
			Code:   protocol.ControllerGetUpgrade,
			Name:   "CONTROLLER_GET_UPGRADE",
			Access: internal,
			Handle: atLeader(c.upgrades.getUpgrade),
		},
		{
			Code:   protocol.ControllerFinishUpgrade,
			Name:   "CONTROLLER_FINISH_UPGRADE",
			Access: internal,
			Handle: atLeader(c.upgrades.finishUpgrade),
		},
		{
			Code:   protocol.ControllerGetPlacement,
			Name:   "CONTROLLER_GET_PLACEMENT",
			Access: query,
			Handle: answeredByLeader(c.placer.getPlacement),
		},
		{
			Code:   protocol.ControllerChangePlacement,
			Name:   "CONTROLLER_CHANGE_PLACEMENT",
			Access: internal,
			Handle: atLeader(c.placer.changePlacement),
		},
	}
	for i := range routes {
		routes[i].Handle = c.forwarder.ofThisCluster(routes[i].Handle)
		c.metrics.observe(&routes[i])
	}
	return append(routes, router.Route{
		Code:   protocol.ControllerRaftMessage,
		Name:   "CONTROLLER_RAFT_MESSAGE",
		Access: internal,
		Handle: c.inbox.raftMessage,
	})
}
