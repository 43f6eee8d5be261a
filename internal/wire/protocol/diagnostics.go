// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Requests for events and debug bundles, Goddard only. Package admin/diagnosis has their bodies.
const (
	GetClusterEvents     int32 = 903200 // to a server with brokers, which asks all others
	GetDiagnostics       int32 = 903201 // likewise; it asks the server that the request names
	GetServerEvents      int32 = 903202 // to any port, about its own process
	GetServerDiagnostics int32 = 903203 // likewise
	GetFindings          int32 = 903204 // likewise; package admin/findings has its bodies
	GetClusterActivity   int32 = 903207 // to a server with brokers, which asks all others; release 1.5 has used the two codes before
	GetServerActivity    int32 = 903208 // to any port, about its own process
)

// These are names in the extended runtime information of a broker. Each is absent if its value is 0.
const (
	NeededSlavesKey = "neededSlaves"        // slaves for which a SYNC_MASTER without controllers waits
	FailedSendKey   = "failedSendTimestamp" // time at which the broker has noticed its last failed send, in ms
	UnconfirmedKey  = "unconfirmedOwner"    // 1 if the broker has changed its address, and may run on a disk snapshot
	NewMasterKey    = "newMaster"           // 1 while a master may not have found the faults of its groups yet
)

// RecentMinutes is for how long a dead letter or an undecided transaction is reported as new.
const RecentMinutes = 10
