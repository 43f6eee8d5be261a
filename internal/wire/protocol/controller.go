// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Requests to and from the controller, which elects the master of each broker group: 1001 to 1006, 1008, 1011 to 1013.
// BROKER_HEARTBEAT (904) is in register.go, GET_BROKER_EPOCH_CACHE (1007) is answered by brokers.
//
// Fields marked "Goddard" are optional. RocketMQ's brokers do not send them, and its controllers ignore them.

// SyncStateSet is the in-sync set of a broker group: the controller ids of the brokers that may be elected as master.
type SyncStateSet struct {
	Members []int64 `json:"syncStateSet"`
	Epoch   int32   `json:"syncStateSetEpoch"` // increases with each change of the set
	// Registrations contains the registration number of each member, in requests to change the set. The controller refuses
	// the request if a member has registered again since, because it may have lost data. In responses to heartbeats of a master,
	// it contains those of all brokers of the group that can become members. Goddard.
	Registrations map[int64]int64 `json:"registrations,omitempty,quoted"`
	// TwoCopies is true if the group is large enough to keep two replicas in sync while any one server is stopped. The
	// controllers send it, and increase Epoch when it changes. Goddard.
	TwoCopies bool `json:"twoCopies,omitempty"`
	// Quorum is the number of members that have each acknowledged message, at least. It is 0 unless the master
	// acknowledges by majority. The master requests it together with the members. Goddard.
	Quorum int `json:"quorum,omitempty"`
	// Size is the number of replicas of which a quorum must be a majority. It is 0 while the group cannot acknowledge by
	// majority. The controllers send it, and increase Epoch when it changes. Goddard.
	Size int `json:"size,omitempty"`
	// Shrinks is true if a member is about to be released, so that the others need all acknowledged messages. The
	// controllers send it, and increase Epoch when it changes. Goddard.
	Shrinks bool `json:"shrinks,omitempty"`
}

// MasterInfo is a part of the responses to 904, 1002, 1003 and 1004, and the header of NOTIFY_BROKER_ROLE_CHANGED (1008), a
// oneway request of the controller to the brokers of a group. The bodies contain the SyncStateSet. Without a master,
// MasterID is nil and MasterAddr is empty.
type MasterInfo struct {
	MasterID          *int64 `header:"masterBrokerId"`
	MasterAddr        string `header:"masterAddress,omitempty"`
	MasterEpoch       int32  `header:"masterEpoch,omitempty"` // the newest epoch; 0: there was no election yet
	SyncStateSetEpoch int32  `header:"syncStateSetEpoch,omitempty"`
}

// ReplicaHeartbeatResponse is the header of the response of a controller to BROKER_HEARTBEAT (904). The body is the SyncStateSet.
type ReplicaHeartbeatResponse struct {
	MasterInfo
	HealthAdvice
	// HandOver is set if the master should resign, because its server is impaired, another server has too few masters, or an administrator wants another one. Goddard.
	HandOver bool `header:"handOver,omitempty"`
	// Lease extends the lease of the master: see RegisterReplicaRequest. Goddard.
	Lease bool `header:"lease,omitempty"`
}

// AlterSyncStateSetRequest is the header of CONTROLLER_ALTER_SYNC_STATE_SET (1001), which a master sends. The body is the
// requested SyncStateSet, with the epoch of the set that it replaces.
type AlterSyncStateSetRequest struct {
	BrokerName  string `header:"brokerName,required"`
	MasterID    int64  `header:"masterBrokerId,required"`
	MasterEpoch int32  `header:"masterEpoch,required"`
	InvokeTime  int64  `header:"invokeTime,omitempty"` // ms
}

// AlterSyncStateSetResponse is the header of the response to CONTROLLER_ALTER_SYNC_STATE_SET (1001). The body is the
// SyncStateSet that is in force now. Goddard's controller also sends it with the codes 2001, 2003 and 2013.
type AlterSyncStateSetResponse struct {
	SyncStateSetEpoch int32 `header:"newSyncStateSetEpoch"`
}

// ElectMasterRequest is the header of CONTROLLER_ELECT_MASTER (1002). The response has a MasterInfo and an ElectMasterBody.
type ElectMasterRequest struct {
	ClusterName string `header:"clusterName"`
	BrokerName  string `header:"brokerName,required"`
	BrokerID    int64  `header:"brokerId"`       // the broker that asks, or with Designate the one to elect; -1: none
	Designate   bool   `header:"designateElect"` // elect BrokerID although there is a master
	InvokeTime  int64  `header:"invokeTime,omitempty"`
	// ResignedEpoch is set if the master BrokerID resigns: the epoch in which it was master. Another broker is elected.
	// Goddard.
	ResignedEpoch int32 `header:"resignedEpoch,omitempty"`
	// Stops, with ResignedEpoch: the process of the broker is about to end. The new master does not wait for it. Goddard.
	Stops bool `header:"stops,omitempty"`
	// Lossy, with Designate: elect BrokerID although it may lack acknowledged messages. It is refused while there is a master.
	// Goddard.
	Lossy bool `header:"lossy,omitempty"`
	// AcceptLoss, with Designate, gives up the old messages that BrokerID lacks. BrokerID may be the master. Goddard.
	AcceptLoss bool `header:"acceptLoss,omitempty"`
	// Copied, with ResignedEpoch, says that all members of the in-sync set have the end of the log. Goddard.
	Copied bool `header:"copied,omitempty"`
	// Planned, with ResignedEpoch, says that the master can stay if it has no complete successor. Goddard.
	Planned bool `header:"planned,omitempty"`
}

// ElectMasterBody is the body of the response to CONTROLLER_ELECT_MASTER (1002).
type ElectMasterBody struct {
	Group        BrokerMemberGroup `json:"brokerMemberGroup"` // all live brokers, by controller id
	SyncStateSet []int64           `json:"syncStateSet"`
}

// RegisterReplicaRequest is the header of CONTROLLER_REGISTER_BROKER (1003): a broker process has started.
type RegisterReplicaRequest struct {
	ClusterName string `header:"clusterName"`
	BrokerName  string `header:"brokerName,required"`
	BrokerID    int64  `header:"brokerId"` // controller id; 0: the controller assigns one (Goddard)
	BrokerAddr  string `header:"brokerAddress,required"`
	InvokeTime  int64  `header:"invokeTime,omitempty"`

	// Instance is a random text for this start of the process. A repeated request has the same one. It is on the broker's disk
	// before this request is sent. Goddard, as all following fields.
	Instance string `header:"instance,omitempty"`
	// PreviousInstances are those of earlier starts, separated by commas: the last one that was admitted, and all later ones. If
	// the last one that the controller knows is missing, the broker has an old copy of its data.
	PreviousInstances string `header:"previousInstances,omitempty"`

	Suspect Suspicion `header:"suspect,omitempty"`   // why the broker may have lost data that it reported to a master
	Epoch   int32     `header:"epoch,omitempty"`     // newest epoch on its disk
	LogEnd  int64     `header:"maxOffset,omitempty"` // end of its commit log; 0: it has no messages
	// LogEpoch is the epoch of the last record in its commit log.
	LogEpoch int32 `header:"logEpoch,omitempty"`
	// Server is the id of the server, which can have brokers of several groups: that of its controller (see ControllerMetadata.Peers), or a random
	// text if it has none.
	Server string `header:"server,omitempty"`
	Groups int32  `header:"groups,omitempty"` // each server of the cluster has at least this number of broker groups
	// Lease: as master, the broker acknowledges messages that some brokers of the in-sync set lack, while it has a lease.
	Lease bool `header:"lease,omitempty"`
	Formats
}

// RegisterReplicaResponse is the header of the response to CONTROLLER_REGISTER_BROKER (1003). The body is the SyncStateSet.
type RegisterReplicaResponse struct {
	ClusterName string `header:"clusterName,omitempty"`
	BrokerName  string `header:"brokerName,omitempty"`
	MasterInfo

	BrokerID     int64 `header:"brokerId,omitempty"`     // of the broker that has registered. Goddard, as the following fields
	Registration int64 `header:"registration,omitempty"` // counts the starts of this broker that the controller has registered
	// Suspect: the broker must not take part, because it may have lost data and is still in the in-sync set. It registers
	// again, with the same fields, until Suspect is false.
	Suspect bool `header:"suspect,omitempty"`
	// Since is an epoch number that limits the roles of a broker that is new, or was suspect. The broker stores it.
	// With the value 5, the broker may be a follower from epoch 5 on, and the master from epoch 6 on. See
	// controller.Replica.Since.
	Since int32 `header:"sinceEpoch,omitempty"`
	// Instance is set with code 2014: the start that the controller knows. The broker registers again as suspect, with this one
	// among the previous instances.
	Instance string `header:"instance,omitempty"`
}

// ReplicaInfoRequest is the header of CONTROLLER_GET_REPLICA_INFO (1004). The response has a MasterInfo and a SyncStateSet.
type ReplicaInfoRequest struct {
	BrokerName string `header:"brokerName,required"`
}

// ControllerMetadata is the header of the response to CONTROLLER_GET_METADATA_INFO (1005).
type ControllerMetadata struct {
	Group      string `header:"group"`
	LeaderID   string `header:"controllerLeaderId,omitempty"`
	LeaderAddr string `header:"controllerLeaderAddress,omitempty"`
	IsLeader   bool   `header:"isLeader"` // of the controller that answers
	Peers      string `header:"peers"`    // "id:host:port;" for each controller
}

// SyncStateData is the body of the response to CONTROLLER_GET_SYNC_STATE_DATA (1006), by broker name. The body of the request is a
// list of broker names.
type SyncStateData struct {
	Groups map[string]GroupSyncState `json:"replicasInfoTable"`
}

// GroupSyncState is the state of one broker group.
type GroupSyncState struct {
	InSync            []ReplicaState `json:"inSyncReplicas"`
	NotInSync         []ReplicaState `json:"notInSyncReplicas"`
	MasterAddr        string         `json:"masterAddress,omitempty"`
	MasterID          *int64         `json:"masterBrokerId"`
	MasterEpoch       int32          `json:"masterEpoch"`
	SyncStateSetEpoch int32          `json:"syncStateSetEpoch"`
}

// ReplicaState is one broker of a group.
type ReplicaState struct {
	Alive      bool   `json:"alive"`
	BrokerAddr string `json:"brokerAddress"`
	BrokerID   int64  `json:"brokerId"`
	BrokerName string `json:"brokerName"`

	// As last reported by the broker. Goddard.
	Epoch   int32     `json:"epoch,omitempty"`   // newest epoch on its disk
	LogEnd  int64     `json:"logEnd,omitempty"`  // end of its commit log
	Suspect Suspicion `json:"suspect,omitempty"` // why it may have lost messages that it has confirmed
	// Lacks describes what the broker lacks, although it is in sync and another replica has it.
	Lacks string `json:"lacks,omitempty"`

	Server string `json:"server,omitempty"` // address of the controller on the same server. Goddard
	// Format and StoredFormat are those of Formats; 0: the controller has not heard of the present process of the broker. Goddard.
	Format       int `json:"dataFormat,omitempty"`
	StoredFormat int `json:"storedDataFormat,omitempty"`
}

// CleanBrokerDataRequest is the header of CLEAN_BROKER_DATA (1011).
type CleanBrokerDataRequest struct {
	ClusterName string `header:"clusterName"`
	BrokerName  string `header:"brokerName,required"`
	BrokerIDs   string `header:"brokerControllerIdsToClean"` // separated by ";"; "": all brokers of the group
	CleanLiving bool   `header:"isCleanLivingBroker"`
	InvokeTime  int64  `header:"invokeTime,omitempty"`
}

// NextBrokerIDRequest is the header of CONTROLLER_GET_NEXT_BROKER_ID (1012).
type NextBrokerIDRequest struct {
	ClusterName string `header:"clusterName"`
	BrokerName  string `header:"brokerName,required"`
}

// NextBrokerIDResponse is the header of the response to CONTROLLER_GET_NEXT_BROKER_ID (1012).
type NextBrokerIDResponse struct {
	ClusterName  string `header:"clusterName,omitempty"`
	BrokerName   string `header:"brokerName,omitempty"`
	NextBrokerID int64  `header:"nextBrokerId"`
}

// ApplyBrokerIDRequest is the header of CONTROLLER_APPLY_BROKER_ID (1013).
type ApplyBrokerIDRequest struct {
	ClusterName string `header:"clusterName"`
	BrokerName  string `header:"brokerName,required"`
	BrokerID    int64  `header:"appliedBrokerId,required"`
	CheckCode   string `header:"registerCheckCode,required"` // "address;time": the same for a repeated request
}

// ApplyBrokerIDResponse is the header of the response to CONTROLLER_APPLY_BROKER_ID (1013).
type ApplyBrokerIDResponse struct {
	ClusterName string `header:"clusterName,omitempty"`
	BrokerName  string `header:"brokerName,omitempty"`
}

// ControllerClusterField is a field of all requests of a Goddard broker to the controllers of its server: the id of their cluster. Controllers of
// another cluster refuse them. Another one can answer at the same address if its server was started with an empty or a wrong data directory.
const ControllerClusterField = "controllerCluster"

// ControllerRaftHeader is the header of CONTROLLER_RAFT_MESSAGE (900101, Goddard only), a oneway request with a raft message as
// its body.
type ControllerRaftHeader struct {
	Format    int    `header:"dataFormat,omitempty"` // the highest that the sender understands
	ClusterID string `header:"clusterId,required"`   // messages of other clusters are ignored
	FromAddr  string `header:"fromAddress"`          // at which the sender can be reached, host:port
	ServerReport
}

// ControllerJoinRequest is the header of CONTROLLER_JOIN (900102, Goddard only): a server that belongs to no cluster yet asks the
// others.
type ControllerJoinRequest struct {
	// Replicas is the number of servers of each group if the cluster is created now, see Placement; 0: all.
	Replicas int32 `header:"replicas,omitempty"`

	NodeID     int64  `header:"nodeId,required"`      // random, drawn once
	Addr       string `header:"address,omitempty"`    // host:port of the server, "" if it does not know its address yet
	Format     int    `header:"dataFormat,omitempty"` // the highest that the server understands
	ToAddr     string `header:"toAddress,omitempty"`  // host:port at which the receiver was asked
	NameServer bool   `header:"nameServer,omitempty"` // the address is also a name server
	HasData    bool   `header:"hasData,omitempty"`    // the server has a broker with messages
	Check      bool   `header:"check,omitempty"`      // the sender only asks for the id of the receiver, and for its cluster
	Groups     string `header:"groups,omitempty"`     // broker groups of which the server has messages, separated by ;

	// AccessUndecided is true if the server has no access control, and its operator has not chosen that.
	AccessUndecided bool `header:"accessUndecided,omitempty"`
}

// CheckAccess returns ErrNeedsAuth if the server would open the cluster by accident. mode is that of the receiver, see
// AccessControlKey.
func (q *ControllerJoinRequest) CheckAccess(mode string) error {
	if q.AccessUndecided && mode == AccessOn {
		return Errorf(NoPermission, "%s", ErrNeedsAuth)
	}
	return nil
}

// ControllerJoinResponse is the header of the response to CONTROLLER_JOIN (900102).
type ControllerJoinResponse struct {
	Replicas int32 `header:"replicas,omitempty"` // see ControllerJoinRequest; of a server that belongs to no cluster
	// NoReplicasChosen is true if the server that answers belongs to no cluster, and leaves the number of replicas open.
	NoReplicasChosen bool `header:"noReplicasChosen,omitempty"`
	// Format is the highest data format that a server understands which answers and belongs to no cluster.
	Format int `header:"dataFormat,omitempty"`

	NodeID  int64 `header:"nodeId"`            // of the server that answers
	HasData bool  `header:"hasData,omitempty"` // of the server that answers
	// Groups is as in the request, of a server that answers and belongs to no cluster.
	Groups string `header:"groups,omitempty"`
	// Listed: the server that answers belongs to no cluster, and the new one is in its own list of servers.
	Listed bool `header:"listed,omitempty"`
	// Joined: the server that answers belongs to a cluster, which has accepted the new one.
	Joined    bool   `header:"joined,omitempty"`
	ClusterID string `header:"clusterId,omitempty"` // random
	Addr      string `header:"address,omitempty"`   // of the new server, as the cluster has stored it
	// With Check, for a server that belongs to a cluster:
	ClusterIDs string `header:"clusterIds,omitempty"` // ClusterID and the ids that the cluster had before it was recovered, separated by ;
	HasLeader  bool   `header:"hasLeader,omitempty"`  // its controllers have a leader
	Removed    bool   `header:"removed,omitempty"`    // the cluster has removed the server with the id in the request
	// With Check and the address of a member. Addr is then the address that the server that answers uses for this member.
	OwnAddr string `header:"ownAddress,omitempty"` // of the server that answers
	Peers   string `header:"peers,omitempty"`      // "host:port;" for each member
}

// RemoveServerRequest is the header of CONTROLLER_REMOVE_SERVER (900103, Goddard only).
type RemoveServerRequest struct {
	Addr string `header:"address,required"` // host:port of the server's controller
}
