// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// GetServerIdentity asks any port of a server for its ServerIdentity. Goddard only.
const GetServerIdentity int32 = 900170

// ServerIdentity is the header of the response to GET_SERVER_IDENTITY: which server has answered, and what its clocks show.
type ServerIdentity struct {
	ID      string `header:"serverId,required"` // see RegisterReplicaRequest.Server
	Hosts   string `header:"hosts,omitempty"`   // that the server advertises, separated by ;
	Kafka   string `header:"kafka,omitempty"`   // HOST:PORT that its Kafka endpoint advertises
	Joining bool   `header:"joining,omitempty"` // the server is looking for a cluster, and may not know its host yet

	MachineTime int64 `header:"machineTime,required"` // microseconds since 1970, by the clock of its machine
	AgreedTime  int64 `header:"agreedTime,omitempty"` // likewise, as agreed with its peers; 0: not agreed yet

	LinkReport
}

// LinkReport is what a server of a cluster tells the others about its links. Lists hold ids of servers, separated by ;
type LinkReport struct {
	// Probes is true if the server asks all others regularly. Otherwise Unreached says nothing.
	Probes bool `header:"probes,omitempty"`
	// Unsteady is true if the server does not judge its links, because most of them are late.
	Unsteady bool `header:"unsteady,omitempty"`
	// Unreached lists the servers that have not answered it recently, including those that are down.
	Unreached string `header:"unreached,omitempty"`
	// ServesAll is true if the server accepts clients, and reaches all working masters.
	ServesAll bool `header:"servesAll,omitempty"`
	// SlowLinks lists the servers that are impaired because of their network. Only the leader of the controllers sets it.
	SlowLinks string `header:"slowLinks,omitempty"`
}
