// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// GetClosedRoutes asks a name server which routes offer producers no queue. The body of the response is a map from the
// names of clusters to their ClosedRoutes. Only Goddard has this request.
const GetClosedRoutes int32 = 902176

// MaxClosedTopics limits each list in ClosedRoutes to its first names.
const MaxClosedTopics = 20

// ClosedRoutes lists what is closed for sends in one cluster. It leaves out what only lacks a master. A broker group is
// closed by the setting brokerPermission, or by WIPE_WRITE_PERM_OF_BROKER.
type ClosedRoutes struct {
	// All is true if each broker group that has a master is closed. The lists are then empty.
	All bool `json:"all,omitempty"`
	// Stranded has the topics that are only at closed broker groups, sorted.
	Stranded []string `json:"stranded,omitempty"`
	// ReadOnly has the topics whose own settings offer no queue for sends, sorted.
	ReadOnly []string `json:"readOnly,omitempty"`
}
