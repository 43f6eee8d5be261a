// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// OutdatedField is a field in a response of Goddard's name server. It is present if another name server may have newer routes.
const OutdatedField = "goddardOutdated"

// RouteRequest is the header of GET_ROUTEINFO_BY_TOPIC (105), answered with a TopicRouteData or TOPIC_NOT_EXIST.
type RouteRequest struct {
	Topic string `header:"topic"`
	// AcceptStandardJSONOnly requests legal JSON, regardless of the sender's version.
	AcceptStandardJSONOnly bool `header:"acceptStandardJsonOnly,omitempty"`
	// NewTopic is the topic that the sender wants to create, if Topic is the template. RocketMQ has no such field.
	NewTopic string `header:"newTopic,omitempty"`
	// ZoneMode and ZoneName ask for a route whose sends stay in the zone of the client.
	ZoneMode bool   `header:"__ZONE_MODE,omitempty"`
	ZoneName string `header:"__ZONE_NAME,omitempty"`
}
