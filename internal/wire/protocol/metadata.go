// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// ChangeMetadataResponse is the header of the response to CONTROLLER_CHANGE_METADATA (900110, Goddard only). A
// controller sends that request to the leader of the controllers, with a change of the shared metadata in the body.
type ChangeMetadataResponse struct {
	// Revision is the revision of the metadata table after the decision.
	Revision int64 `header:"revision"`
	// Refusal is the reason why nothing has changed. It is empty if the change was made.
	Refusal string `header:"refusal,omitempty"`
	// Conflict is true if the change was refused because another change came first.
	Conflict bool `header:"conflict,omitempty"`
}

// SharedField is a header field that a name server adds to its responses to GET_BROKER_CLUSTER_INFO, PUT_KV_CONFIG
// and DELETE_KV_CONFIG if its cluster has shared metadata. In the response to a change, the field means that the
// other name servers of the cluster also make the change.
const SharedField = "goddardShared"

// AbsentField is a header field in a response to GET_BROKER_CLUSTER_INFO. It is present
// if the cluster has broker groups without any registered broker. Its value maps the name of each such group to the
// name of its cluster, encoded like the query of a URL: broker-b=DefaultCluster.
//
// With SharedField, the controllers know these groups. Without it, the name server remembers their registrations.
const AbsentField = "goddardAbsent"

// ClashField is in a name server's response to GET_BROKER_CLUSTER_INFO if it refuses brokers whose name another cluster
// has. Its value maps each such name to the address of a refused broker, encoded like AbsentField.
const ClashField = "goddardClash"

// OpenField is in that response if a name server without a broker serves everybody in the network. Its value is "true" if
// the server has --auth=off for that, and otherwise "false".
const OpenField = "goddardOpenByChoice"

// Scope holds header fields that Goddard's tools add to a request in order to have the controllers decide a change.
// It is used with the requests that change topics (17, 215), consumer groups (200, 207) and settings (25), and with
// APPLY_DEFINITIONS.
//
// A tool first sends the request to one broker, with Groups set. If the response has a Decision, the controllers
// have decided the change, but the broker may not have applied it yet. The tool then sends the request to each
// broker, with Decided set. Each broker responds when it has applied the change. A broker that is not managed by
// these controllers ignores the fields, and executes each request as usual.
type Scope struct {
	// Groups lists the broker groups to which the change applies, separated by commas.
	Groups string `header:"goddardGroups,omitempty"`
	// All extends the change to broker groups that the tool does not know, because none of their brokers is
	// running.
	All bool `header:"goddardAll,omitempty"`
	// Required makes the request fail if the controllers do not answer. Without it, the broker then executes the
	// request directly.
	Required bool `header:"goddardRequired,omitempty"`
	// Decided is the value of Decision.Decided. The broker responds when it has applied the metadata up to that
	// position.
	Decided string `header:"goddardDecided,omitempty"`
	// Request is a random id that stays the same if the tool asks several brokers for the same decision. The
	// controllers apply only the first change with this id.
	Request int64 `header:"goddardRequest,omitempty"`
}

// Decision is the header of the response to a request that has Scope.Groups set.
type Decision struct {
	// Decided is the position of the change in the shared metadata. It is empty if there is no decision.
	Decided string `header:"goddardDecided,omitempty"`
	// Groups lists the broker groups that apply the decisions of these controllers, separated by commas.
	Groups string `header:"goddardGroups,omitempty"`
	// Unavailable is true if the controllers did not answer. The tool then does not ask other brokers for a
	// decision, which would only waste time.
	Unavailable bool `header:"goddardUnavailable,omitempty"`
	// Skipped is true, together with Unavailable, if the broker did not execute a request that has Scope.Request
	// set. The broker skips such a request because it may have read the request late, when it was already outdated.
	// The tool then sends the request again.
	Skipped bool `header:"goddardSkipped,omitempty"`
}

// Definitions is the body of APPLY_DEFINITIONS (900112, Goddard only), which is a request to a master. If
// Scope.Groups is set, the master asks the controllers to decide all definitions in one step. Without a Scope, the
// master only checks them. The request never changes the broker directly. The body of the response is
// DefinitionFaults.
type Definitions struct {
	Topics   []TopicDefinition `json:"topics"`
	Groups   []GroupDefinition `json:"groups"`
	Settings map[string]string `json:"settings"` // the settings that apply to all brokers
	// Limits has the values of NamespaceUsage.Own that the tool is about to set, by namespace. Only a check uses them.
	Limits map[string]NamespaceAmounts `json:"limits,omitempty"`
}

// TopicDefinition holds the complete settings of a topic, and the broker groups that have the topic. The names of
// attributes have no leading + or -.
type TopicDefinition struct {
	Config  *TopicConfig `json:"config"`
	Brokers []string     `json:"brokers"`
}

// GroupDefinition holds the complete settings of a consumer group, and the broker groups that have the group. The
// names of attributes have no leading + or -.
type GroupDefinition struct {
	Config  *SubscriptionGroupConfig `json:"config"`
	Brokers []string                 `json:"brokers"`
	All     bool                     `json:"all"` // has the same meaning as Scope.All
}

// DefinitionFaults lists the reasons why a master has refused Definitions.
type DefinitionFaults struct {
	Faults []DefinitionFault `json:"faults"` // only the first faults, if there are many
}

// DefinitionFault is the reason why one definition is refused.
type DefinitionFault struct {
	Kind   string `json:"kind"` // "topic", "group" or "setting"
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// SharedSettings is the body of the response to GET_SHARED_SETTINGS (900111, Goddard only).
type SharedSettings struct {
	// Cluster holds the settings that apply to all brokers. If the cluster has no shared metadata, it holds the
	// settings that requests have changed at this broker.
	Cluster map[string]string `json:"cluster"`
	// Own holds the settings that requests have set only for this broker or for its broker group.
	Own map[string]string `json:"own"`
}

// DefinedTopic is the body of the response to GET_TOPIC_DEFINITION (900115, Goddard only). The header of that
// request is a TopicHeader.
type DefinedTopic struct {
	// Brokers holds the settings of the topic in the shared metadata. The key is the name of a broker group.
	Brokers map[string]*TopicConfig `json:"brokers"`
}

// AttributeChanges returns the changes that turn the attributes before into the attributes after, for a topic or a
// group. The key "+KEY" sets an attribute, and the key "-KEY" removes it.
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
