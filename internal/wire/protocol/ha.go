// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// HAStatus is the response to GET_BROKER_HA_STATUS (907): the state of replication at a master or a slave (RocketMQ: HARuntimeInfo).
type HAStatus struct {
	Client       HAClientStatus       `json:"haClientRuntimeInfo"` // of a slave
	Connections  []HAConnectionStatus `json:"haConnectionInfo"`    // of a master: one for each slave
	InSyncSlaves int32                `json:"inSyncSlaveNums"`
	Master       bool                 `json:"master"`
	MasterLogEnd int64                `json:"masterCommitLogMaxOffset"`

	// Departed lists the slaves that a Goddard master without controllers has lost within the last day.
	Departed []DepartedSlave `json:"goddardDeparted,omitempty"`

	// Only a Goddard master with controllers sets the remaining fields.
	Acknowledges bool `json:"acknowledges,omitempty"` // It leads, and all replicas that must have a message respond.
	Leased       bool `json:"leased,omitempty"`       // The leader of the controllers has just confirmed its role.
}

// DepartedSlave is a slave that has disconnected from its master, and in whose place none has connected.
type DepartedSlave struct {
	Host string `json:"host"`
	For  int64  `json:"forMillis"`
}

// BrokerHAInfo is the header of the request EXCHANGE_BROKER_HA_INFO (906) and of its response.
type BrokerHAInfo struct {
	MasterHAAddr  string `header:"masterHaAddress,omitempty"` // of its port for slaves, host:port
	MasterAddr    string `header:"masterAddress,omitempty"`   // of its main port
	MasterFlushed int64  `header:"masterFlushOffset,omitempty"`
	LogBegin      int64  `header:"masterMinOffset,omitempty"`        // start of its commit log. Goddard
	LogSaved      int64  `header:"masterSavedBytes,omitempty"`       // what compression saves in its commit log. Goddard
	LogFileSize   int64  `header:"masterFileSize,omitempty"`         // of its commit log, bytes. Goddard
	Tiered        bool   `header:"tiered,omitempty"`                 // the group has messages in a tiered store. Goddard
	BrokerName    string `header:"brokerName,omitempty"`             // in the response. Goddard
	LogID         string `header:"logId,omitempty"`                  // in the response, see replication.Saved. Goddard
	Compression   string `header:"replicationCompression,omitempty"` // in the response: the value of that setting. Goddard
	Rack          string `header:"masterRack,omitempty"`             // in the response. Goddard
	Formats              // in the response. Goddard
}

// DivergedKey is the key of the runtime information at which a slave with a fixed role says why it has stopped copying, if
// its master lacks some of its messages.
const DivergedKey = "divergedFromMaster"

// HAClientStatus is the connection of a slave to its master.
type HAClientStatus struct {
	LastRead      int64  `json:"lastReadTimestamp"`  // ms
	LastWrite     int64  `json:"lastWriteTimestamp"` // ms
	MasterAddr    string `json:"masterAddr,omitempty"`
	MasterFlushed int64  `json:"masterFlushOffset"`
	LogEnd        int64  `json:"maxOffset"`
	Rate          int64  `json:"transferredByteInSecond"`
	// Fault is why the last attempt to copy has failed. It is "" while the slave copies. Goddard.
	Fault string `json:"goddardFault,omitempty"`
}

// HAConnectionStatus is the connection of a master to a slave.
type HAConnectionStatus struct {
	Addr     string `json:"addr"`
	Behind   int64  `json:"diff"` // bytes
	InSync   bool   `json:"inSync"`
	Reported int64  `json:"slaveAckOffset"`
	Sent     int64  `json:"transferFromWhere"`
	Rate     int64  `json:"transferredByteInSecond"`
	BrokerID int64  `json:"goddardBrokerId,omitempty"` // of the slave, in a group with a controller. Goddard
}

// EpochCache is the response to GET_BROKER_EPOCH_CACHE (1007) (RocketMQ: EpochEntryCache).
type EpochCache struct {
	ID      int64        `json:"brokerId"`
	Name    string       `json:"brokerName"`
	Cluster string       `json:"clusterName"`
	Epochs  []EpochEntry `json:"epochList"`
	LogEnd  int64        `json:"maxOffset"`
}

// EpochEntry is the part of a log that one master has written.
type EpochEntry struct {
	End   int64 `json:"endOffset"`
	Epoch int32 `json:"epoch"`
	Start int64 `json:"startOffset"`
}
