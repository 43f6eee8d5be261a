// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// ChangeMetadataResponse is the header of the response to CONTROLLER_CHANGE_METADATA (900110, Goddard only), which a controller sends to the
// leader. The body of the request is the change.
type ChangeMetadataResponse struct {
	Revision int64  `header:"revision"`           // of the table after the decision
	Refusal  string `header:"refusal,omitempty"`  // why nothing has changed; "": the change was made
	Conflict bool   `header:"conflict,omitempty"` // the reason is that another change came first
}

// SharedField is in a name server's response to GET_BROKER_CLUSTER_INFO, PUT_KV_CONFIG and DELETE_KV_CONFIG if its cluster shares metadata.
// After a change it means that the other name servers of the cluster make it, too.
const SharedField = "goddardShared"

// AbsentField is in a response to GET_BROKER_CLUSTER_INFO with SharedField if the cluster has broker groups none of whose brokers is
// registered. It has their names and those of their clusters, encoded like the query of a URL: broker-b=DefaultCluster.
const AbsentField = "goddardAbsent"

// Scope holds fields that Goddard's tools add to requests that change topics (17, 215), consumer groups (200, 207) and settings (25), and to
// APPLY_DEFINITIONS. A tool first sends the request with Groups to one broker. If the response has a Decision, the controllers have decided
// the change, and the broker may not have made it yet. The tool then sends the request with Decided to each broker, which responds when it
// has the change. A broker that does not follow these controllers executes each of the requests as usual.
type Scope struct {
	Groups   string `header:"goddardGroups,omitempty"`   // broker groups, separated by commas
	All      bool   `header:"goddardAll,omitempty"`      // also broker groups that the tool does not know, because none of their brokers runs
	Required bool   `header:"goddardRequired,omitempty"` // fail if the controllers do not answer, instead of executing the request
	Decided  string `header:"goddardDecided,omitempty"`  // see Decision
	// Request is random, and the same at all brokers that a tool asks for one decision. The controllers make only the first of these changes.
	Request int64 `header:"goddardRequest,omitempty"`
}

// Decision is the header of the response to a request with Scope.Groups.
type Decision struct {
	Decided string `header:"goddardDecided,omitempty"` // position in the metadata; "": there is no decision
	Groups  string `header:"goddardGroups,omitempty"`  // the broker groups that follow the controllers, separated by commas
	// Unavailable is set if the controllers have not answered. Asking other brokers for a decision would only take time.
	Unavailable bool `header:"goddardUnavailable,omitempty"`
	// Skipped is set with Unavailable if the broker has not executed a request with Scope.Request: it may have read it late. The tool sends it again.
	Skipped bool `header:"goddardSkipped,omitempty"`
}

// Definitions is the body of APPLY_DEFINITIONS (900112, Goddard only), a request to a master. With Scope.Groups, it has the definitions
// decided in one step. Without a Scope, it only checks them. It never changes the broker directly. The body of the response is
// DefinitionFaults.
type Definitions struct {
	Topics   []TopicDefinition `json:"topics"`
	Groups   []GroupDefinition `json:"groups"`
	Settings map[string]string `json:"settings"` // of all brokers
}

// TopicDefinition is the complete settings of a topic on some broker groups. Attributes have no signs.
type TopicDefinition struct {
	Config  *TopicConfig `json:"config"`
	Brokers []string     `json:"brokers"`
}

// GroupDefinition is the complete settings of a consumer group on some broker groups. Attributes have no signs.
type GroupDefinition struct {
	Config  *SubscriptionGroupConfig `json:"config"`
	Brokers []string                 `json:"brokers"`
	All     bool                     `json:"all"` // see Scope
}

// DefinitionFaults says why Definitions are refused.
type DefinitionFaults struct {
	Faults []DefinitionFault `json:"faults"` // the first ones
}

// DefinitionFault is the reason why one definition is refused.
type DefinitionFault struct {
	Kind   string `json:"kind"` // topic, group or setting
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// SharedSettings is the body of the response to GET_SHARED_SETTINGS (900111, Goddard only).
type SharedSettings struct {
	// Cluster has the values for all brokers. Without shared metadata, these are the settings that requests have changed at the broker.
	Cluster map[string]string `json:"cluster"`
	Own     map[string]string `json:"own"` // other values that requests have set for the broker or its group
}

// DefinedTopic is the body of the response to GET_TOPIC_DEFINITION (900115, Goddard only), whose header is TopicHeader.
type DefinedTopic struct {
	Brokers map[string]*TopicConfig `json:"brokers"` // the settings in the shared metadata, by broker group
}

// AttributeChanges returns the changes, +KEY and -KEY, that lead from some attributes of a topic or group to others.
func AttributeChanges(before, after map[string]string) map[string]string {
	changes := map[string]string{}
	for key, value := range after {
		if old, found := before[key]; !found || old != value {
			changes["+"+key] = value
		}
	}
	for key := range before {
		if _, found := after[key]; !found {
			changes["-"+key] = ""
		}
	}
	return changes
}
