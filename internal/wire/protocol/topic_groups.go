// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// TopicGroupsField is in a name server's response to GET_BROKER_CLUSTER_INFO. Its value is the number of broker groups
// that a new topic gets. Without the field, a topic gets all groups, because some brokers may not relay replies.
const TopicGroupsField = "goddardTopicGroups"

// ReplyProbeField is in a PUSH_REPLY_MESSAGE_TO_CLIENT from one master to another that only asks whether the client is
// connected there. With or without the field, the response has the code QueryNotFound if it is not.
const ReplyProbeField = "goddardProbe"
