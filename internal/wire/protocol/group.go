// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// SubscriptionGroupListBody is the body of UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST (225).
type SubscriptionGroupListBody struct {
	GroupConfigList []*SubscriptionGroupConfig `json:"groupConfigList"`
}

// AllGroupConfigHeader is the header of GET_ALL_SUBSCRIPTIONGROUP_CONFIG (201). Without any field the answer holds all groups.
type AllGroupConfigHeader struct {
	GroupSeq    *int32  `header:"groupSeq"`    // number of the first group wanted
	DataVersion string  `header:"dataVersion"` // JSON; version of the groups that the first part had
	MaxGroupNum *int32  `header:"maxGroupNum"`
	After       *string `header:"after"` // see AllTopicConfigHeader
	// Only makes Goddard return this group alone, or none if it does not exist. Other brokers ignore the field.
	Only string `header:"goddardOnly,omitempty"`
	// Light makes Goddard return the LMQ groups that are in use, instead of the groups with stored settings. The
	// response has only one part.
	Light bool `header:"goddardLight,omitempty"`
}

// AllGroupConfigResponse is the header of the response to GET_ALL_SUBSCRIPTIONGROUP_CONFIG (201); the body is a SubscriptionGroupWrapper.
type AllGroupConfigResponse struct {
	TotalGroupNum int32   `header:"totalGroupNum"`
	Omitted       int32   `header:"goddardOmitted,omitempty"` // number of LMQ groups beyond MaxLightGroups
	Next          *string `header:"next"`                     // see AllTopicConfigResponse
}

// GroupHeader is the header of GET_SUBSCRIPTIONGROUP_CONFIG (352) and QUERY_TOPICS_BY_CONSUMER (343).
type GroupHeader struct {
	Group string `header:"group,required"`
}

// DeleteGroupHeader is the header of DELETE_SUBSCRIPTIONGROUP (207). 4.x calls the second field removeOffset.
type DeleteGroupHeader struct {
	GroupName    string `header:"groupName,required"`
	CleanOffset  bool   `header:"cleanOffset"`
	RemoveOffset bool   `header:"removeOffset"`
}

// GroupForbiddenHeader is the header of UPDATE_AND_GET_GROUP_FORBIDDEN (353). Without Readable nothing is changed.
type GroupForbiddenHeader struct {
	Group    string `header:"group,required"`
	Topic    string `header:"topic,required"`
	Readable *bool  `header:"readable"`
}

// GroupForbidden is the response to UPDATE_AND_GET_GROUP_FORBIDDEN (353).
type GroupForbidden struct {
	Group    string `json:"group"`
	Readable bool   `json:"readable"`
	Topic    string `json:"topic"`
}

// GroupTopicHeader is the header of QUERY_SUBSCRIPTION_BY_CONSUMER (345) and QUERY_CONSUME_TIME_SPAN (303).
type GroupTopicHeader struct {
	Group string `header:"group,required"`
	Topic string `header:"topic"`
}

// SubscriptionOfGroup is the response to QUERY_SUBSCRIPTION_BY_CONSUMER (345).
type SubscriptionOfGroup struct {
	Group            string            `json:"group"`
	SubscriptionData *SubscriptionData `json:"subscriptionData"`
	Topic            string            `json:"topic,omitempty"`
}

// MessageRequestMode is the body of SET_MESSAGE_REQUEST_MODE (401): whether a group pulls or pops the messages of a topic.
type MessageRequestMode struct {
	ConsumerGroup    string `json:"consumerGroup,omitempty"`
	Mode             string `json:"mode,omitempty"`   // ModePull or ModePop
	PopShareQueueNum int32  `json:"popShareQueueNum"` // number of members that share a queue; 0: all
	Topic            string `json:"topic,omitempty"`
}

// Message request modes.
const (
	ModePull = "PULL"
	ModePop  = "POP"
)

// JSONDefaults sets the values of fields that are missing in the JSON.
func (m *MessageRequestMode) JSONDefaults() { *m = MessageRequestMode{Mode: ModePull} }

// AllModesHeader is the header of GET_ALL_MESSAGE_REQUEST_MODE (402). Without any field the response has all modes.
type AllModesHeader struct {
	// After is the value of Next in the previous response, "" for the first part. Goddard only.
	After *string `header:"after"`
}

// AllModesResponse is the header of the response to GET_ALL_MESSAGE_REQUEST_MODE (402); the body is a MessageRequestModes.
type AllModesResponse struct {
	Next string `header:"next,omitempty"` // with After: others follow
}

// MessageRequestModes is the response to GET_ALL_MESSAGE_REQUEST_MODE (402): modes by topic and group.
type MessageRequestModes struct {
	MessageRequestModeMap map[string]map[string]*MessageRequestMode `json:"messageRequestModeMap"`
}

// QueryAssignmentBody is the body of QUERY_ASSIGNMENT (400).
type QueryAssignmentBody struct {
	ClientID      string       `json:"clientId,omitempty"`
	ConsumerGroup string       `json:"consumerGroup,omitempty"`
	MessageModel  MessageModel `json:"messageModel,omitempty"`
	StrategyName  string       `json:"strategyName,omitempty"`
	Topic         string       `json:"topic,omitempty"`
}

// QueueAssignments is the response to QUERY_ASSIGNMENT (400). A nil list means that there is
// no result and the client keeps its queues; an empty list means that the client has no queues.
type QueueAssignments struct {
	MessageQueueAssignments []QueueAssignment `json:"messageQueueAssignments"`
}

// QueueAssignment is a queue assigned to a client.
type QueueAssignment struct {
	MessageQueue MessageQueue `json:"messageQueue"`
	Mode         string       `json:"mode"`
}
