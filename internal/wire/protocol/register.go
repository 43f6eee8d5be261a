// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Requests of brokers to name servers for registration: 103, 104, 322, 901, 904; and 905, from name server to broker.

// RegisterBrokerRequest is the header of REGISTER_BROKER (103). DecodeRegisterBody decodes the body.
type RegisterBrokerRequest struct {
	BrokerName   string `header:"brokerName,required"`
	BrokerAddr   string `header:"brokerAddr,required"` // host:port for clients
	ClusterName  string `header:"clusterName,required"`
	HAServerAddr string `header:"haServerAddr,omitempty"` // host:port for slaves
	BrokerID     int64  `header:"brokerId,required"`      // 0: master
	// HeartbeatTimeoutMillis is the time after which the registration expires without a heartbeat; nil: 120 s.
	HeartbeatTimeoutMillis *int64 `header:"heartbeatTimeoutMillis"`
	// EnableActingMaster: slaves may replace a lost master; nil: the broker does not support this.
	EnableActingMaster *bool  `header:"enableActingMaster"`
	Compressed         bool   `header:"compressed"` // the body has the compressed form
	BodyCRC32          int32  `header:"bodyCrc32"`  // CRC-32 & 0x7FFFFFFF of the body as sent; 0: not checked
	ZoneName           string `header:"__ZONE_NAME,omitempty"`
	// Complete is set by an elected Goddard master if the body has all topics of its group. The name server removes the others.
	Complete bool `header:"goddardComplete,omitempty"`
	// After is set by Goddard if the body has only the changes since an earlier registration. It is the counter of that data version.
	After *int64 `header:"goddardAfter"`
	// MappedAddr is set by Goddard if clients connect to another address than BrokerAddr, see MappedField.
	MappedAddr string `header:"goddardMappedAddr,omitempty"`
	// Namespaces is set by a Goddard broker that has the setting enableNamespaces.
	Namespaces bool `header:"goddardNamespaces,omitempty"`
}

// RegisterBrokerResponse is the header of the response to REGISTER_BROKER (103): the addresses of the
// master, for slaves with a live master. The body is the KVTable of ORDER_TOPIC_CONFIG, if there is one.
type RegisterBrokerResponse struct {
	HAServerAddr string `header:"haServerAddr,omitempty"`
	MasterAddr   string `header:"masterAddr,omitempty"`
	// Continued is set by Goddard if it had the registration that After names, and has applied all changes, deletions included.
	Continued bool `header:"goddardContinued,omitempty"`
	// Mapped is set by Goddard if it gives clients the MappedAddr of the request.
	Mapped bool `header:"goddardHasMapped,omitempty"`
}

// UnregisterBrokerRequest is the header of UNREGISTER_BROKER (104).
type UnregisterBrokerRequest struct {
	BrokerName  string `header:"brokerName,required"`
	BrokerAddr  string `header:"brokerAddr,required"`
	ClusterName string `header:"clusterName,required"`
	BrokerID    int64  `header:"brokerId,required"`
}

// QueryDataVersionRequest is the header of QUERY_DATA_VERSION (322). The body is the broker's DataVersion. The
// request also counts as a heartbeat.
type QueryDataVersionRequest struct {
	BrokerName  string `header:"brokerName,required"`
	BrokerAddr  string `header:"brokerAddr,required"`
	ClusterName string `header:"clusterName,required"`
	BrokerID    int64  `header:"brokerId,required"`
	// Renew is set by Goddard if the request may take the place of a repetition of the broker's last registration.
	Renew bool `header:"goddardRenew,omitempty"`
}

// QueryDataVersionResponse is the header of the response to QUERY_DATA_VERSION (322). The body is
// the DataVersion that the name server has, or empty if the broker is not registered.
type QueryDataVersionResponse struct {
	Changed bool `header:"changed"`
	// Renewed is set by Goddard after Renew, if a repeated registration would have no effect. The addresses and the body
	// are then those of RegisterBrokerResponse.
	Renewed      bool   `header:"goddardRenewed,omitempty"`
	HAServerAddr string `header:"haServerAddr,omitempty"`
	MasterAddr   string `header:"masterAddr,omitempty"`
}

// BrokerHeartbeatRequest is the header of BROKER_HEARTBEAT (904). Controllers use the epoch and
// offsets for elections. They answer brokers that send a Registration with a MasterInfo and a SyncStateSet.
type BrokerHeartbeatRequest struct {
	ClusterName            string `header:"clusterName,required"`
	BrokerAddr             string `header:"brokerAddr,required"`
	BrokerName             string `header:"brokerName,required"`
	BrokerID               *int64 `header:"brokerId"`
	Epoch                  *int32 `header:"epoch"`
	MaxOffset              *int64 `header:"maxOffset"`
	ConfirmOffset          *int64 `header:"confirmOffset"`
	HeartbeatTimeoutMillis *int64 `header:"heartbeatTimeoutMills"` // sic
	ElectionPriority       *int32 `header:"electionPriority"`

	Registration int64 `header:"registration,omitempty"` // see RegisterReplicaResponse. Goddard, as the following fields
	IsMaster     bool  `header:"isMaster,omitempty"`     // the broker accepts messages as master of Epoch
	// SinceResponse is the time since this controller's last response arrived at the broker, in ms. If it grows, requests
	// arrive but responses do not.
	SinceResponse int64 `header:"sinceResponse,omitempty"`
	Full          bool  `header:"full,omitempty"`  // the broker cannot accept messages, mostly because its disk is full
	Stops         bool  `header:"stops,omitempty"` // the broker is being stopped, so the end of its process is no failure
	// FencedEpoch is set while the group has no master. It is the epoch in which the broker has stopped copying and
	// acknowledging for good. MaxOffset and LogEpoch were read after that.
	FencedEpoch int32 `header:"fencedEpoch,omitempty"`
	// LogEpoch is the epoch of the last record in the broker's log. It is sent together with FencedEpoch.
	LogEpoch int32 `header:"logEpoch,omitempty"`
	Formats
	HealthReport
	Holdings
}

// BrokerMemberGroupRequest is the header of GET_BROKER_MEMBER_GROUP (901), answered with a BrokerMemberGroupBody.
type BrokerMemberGroupRequest struct {
	ClusterName string `header:"clusterName"`
	BrokerName  string `header:"brokerName"`
}

// MinBrokerIDChange is the header of NOTIFY_MIN_BROKER_ID_CHANGE (905), which name servers send as oneway to all brokers
// of one name: the smallest live broker id, and the address of the broker that left or the replication address of the one
// that joined.
type MinBrokerIDChange struct {
	MinBrokerID       *int64 `header:"minBrokerId"`
	BrokerName        string `header:"brokerName,omitempty"` // name servers leave it out
	MinBrokerAddr     string `header:"minBrokerAddr,omitempty"`
	OfflineBrokerAddr string `header:"offlineBrokerAddr,omitempty"`
	HABrokerAddr      string `header:"haBrokerAddr,omitempty"`
}
