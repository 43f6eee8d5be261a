// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

import (
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// entry describes where one kind of request and its response contain names of topics and groups. The namespace is added
// to the names in the request, and removed from the names in the response.
type entry struct {
	// fields lists the request's header fields that contain topic or group names. The map key is the key of the header
	// field, such as "consumerGroup".
	fields map[string]fieldKind
	// request adds the namespace to topic and group names that need special handling, such as those in the body of a
	// request. It is nil if this kind of request has no such names.
	request func(*translation, *remoting.Exchange) error
	// response removes the namespace from the names in the body of a successful response. It is nil if the body has no
	// names to change. It is also nil if the body consists of messages, because separate code removes the namespace
	// from those.
	response func(*translation, []byte) ([]byte, error)
	// returnsMessages is true if the body of the response consists of messages.
	returnsMessages bool
	// listsAll is true if the response lists all topics or all groups. Those of other namespaces must be removed.
	listsAll bool
}

// fieldKind describes which kind of name a header field contains, such as a topic or a list of groups. It determines
// how the namespace is added to the field.
type fieldKind uint8

const (
	notName fieldKind = iota
	topicName
	// topicOrTemplate is a topic name that may also be the template for auto-created topics (TBW102, or its old name
	// AUTO_CREATE_TOPIC_KEY). The template's name stays unchanged. Any other name is prefixed with the namespace.
	topicOrTemplate
	groupName
	producerGroupName
	topicList // a header field with topic names, separated by semicolons
	groupList // a header field with group names, separated by commas
	// properties stands for a header field that holds all properties of a message. Some properties, such as
	// RETRY_TOPIC, contain topic or group names. The namespace is added only to those.
	properties
)

// usualFields lists the header fields that hold names of topics and groups.
//
// Different clients put different fields into the same kind of request. So that no name is missed, most kinds of
// request are searched for all of these fields.
var usualFields = map[string]fieldKind{
	"topic":         topicName,
	"originTopic":   topicName,
	"parentTopic":   topicName,
	"defaultTopic":  topicOrTemplate,
	"topicList":     topicList,
	"consumerGroup": groupName,
	"group":         groupName,
	"groupName":     groupName,
	"srcGroup":      groupName,
	"destGroup":     groupName,
	"compareGroup":  groupName,
	"goddardOnly":   groupName,
	"filterGroups":  groupList,
	"producerGroup": producerGroupName,
	"properties":    properties,
}

// sendV2Fields lists the header fields that can hold topic or group names in the compact form of a send request
// (SEND_MESSAGE_V2). In that form, the key of each field is a single letter.
var sendV2Fields = map[string]fieldKind{"a": producerGroupName, "b": topicName, "c": topicOrTemplate, "i": properties}

// These entries are shared by several request codes in the table "requests" below.
var (
	inHeader       = &entry{fields: usualFields}
	returnsRecords = &entry{fields: usualFields, returnsMessages: true}
	sendV1         = &entry{fields: usualFields, request: fullBatch("batch")}
	sendV2         = &entry{fields: sendV2Fields, request: fullBatch("m")}
	locks          = &entry{fields: usualFields, request: inRequest(fullLocks), response: inResponse(shortLocks)}
	listsTopics    = &entry{response: inResponse(shortTopicList), listsAll: true}
	orderSetting   = &entry{request: fullOrderKey}
)

// requests describes, for each request code, where the request and its response contain topic and group names.
//
// The table also limits what a client with a namespace may send. Two kinds of request are refused:
//   - Requests for which the table has the value nil.
//   - Requests that are missing from the table, although they concern topics, groups or messages. Each request handler
//     declares what its requests concern (see router.Access.AboutNames).
//
// Any other request that is missing from the table is passed on unchanged.
var requests = map[int32]*entry{
	// These are the requests of producers.
	protocol.SendMessage:        sendV1,
	protocol.SendReplyMessage:   sendV1,
	protocol.SendMessageV2:      sendV2,
	protocol.SendBatchMessage:   sendV2,
	protocol.SendReplyMessageV2: sendV2,
	protocol.SendMessages:       {fields: usualFields, request: fullMerged},
	protocol.EndTransaction:     inHeader,
	// RecallMessage cancels a timed message. It carries a recall handle, which the producer got when it sent that
	// message. The topic name inside the handle always keeps its namespace, because clients only pass the handle back
	// to the broker.
	protocol.RecallMessage: inHeader,

	// These are the requests of consumers. The receipt handle that acknowledges a message stays unchanged, because it
	// contains no topic or group name.
	protocol.HeartBeat:                  {request: fullHeartbeat},
	protocol.UnregisterClient:           inHeader,
	protocol.GetConsumerListByGroup:     inHeader,
	protocol.QueryAssignment:            {request: inRequest(fullAssignment), response: inResponse(shortAssignments)},
	protocol.LockBatchMQ:                locks,
	protocol.UnlockBatchMQ:              locks,
	protocol.PullMessage:                returnsRecords,
	protocol.LitePullMessage:            returnsRecords,
	protocol.PopMessage:                 returnsRecords,
	protocol.PopLiteMessage:             returnsRecords,
	protocol.PeekMessage:                returnsRecords,
	protocol.QueryMessage:               returnsRecords,
	protocol.SearchMessages:             returnsRecords,
	protocol.ViewMessageByID:            returnsRecords,
	protocol.Notification:               inHeader,
	protocol.PollingInfo:                inHeader,
	protocol.AckMessage:                 inHeader,
	protocol.BatchAckMessage:            {request: inRequest(fullAcks)},
	protocol.ChangeMessageInvisibleTime: inHeader,
	protocol.ConsumerSendMsgBack:        inHeader,
	protocol.LiteSubscriptionCtl:        {request: inRequest(fullLiteSubscriptions)},
	protocol.QueryConsumerOffset:        inHeader,
	protocol.UpdateConsumerOffset:       inHeader,
	protocol.GetMaxOffset:               inHeader,
	protocol.GetMinOffset:               inHeader,
	protocol.SearchOffsetByTimestamp:    inHeader,
	protocol.GetEarliestMsgStoreTime:    inHeader,

	// These are the requests to a name server.
	protocol.GetRouteInfoByTopic:           {fields: map[string]fieldKind{"topic": topicOrTemplate, "newTopic": topicName}},
	protocol.RegisterTopicInNameServer:     inHeader,
	protocol.DeleteTopicInNameServer:       inHeader,
	protocol.GetAllTopicListFromNameServer: listsTopics,
	protocol.GetTopicsByCluster:            listsTopics,
	protocol.GetSystemTopicListFromNS:      listsTopics,
	protocol.GetUnitTopicList:              listsTopics,
	protocol.GetHasUnitSubTopicList:        listsTopics,
	protocol.GetHasUnitSubUnUnitTopicList:  listsTopics,
	protocol.PutKVConfig:                   orderSetting,
	protocol.GetKVConfig:                   orderSetting,
	protocol.DeleteKVConfig:                orderSetting,

	// These are the requests of administration tools about topics.
	protocol.UpdateAndCreateTopic:         inHeader,
	protocol.UpdateAndCreateTopicList:     {request: inRequest(fullTopicConfigs)},
	protocol.DeleteTopicInBroker:          inHeader,
	protocol.DeleteTopicInBrokerList:      {request: inRequest(fullDeletedTopics)},
	protocol.PlanPurge:                    inHeader,
	protocol.SetQueueNumbers:              inHeader,
	protocol.TrimQueue:                    inHeader,
	protocol.PurgeTopic:                   inHeader,
	protocol.GetTopicConfig:               {fields: usualFields, response: inResponse(shortTopicConfig)},
	protocol.GetTopicStatsInfo:            {fields: usualFields, response: inResponse(shortTopicStats)},
	protocol.QueryTopicConsumeByWho:       {fields: usualFields, response: inResponse(shortGroupList)},
	protocol.GetAllTopicConfig:            {response: inResponse(shortTopicTable), listsAll: true},
	protocol.GetSystemTopicListFromBroker: listsTopics,
	protocol.ResumeCheckHalfMessage:       inHeader,

	// These are the requests of administration tools about groups.
	//
	// GetConsumerRunningInfo and some others return a report that a consumer has written about its own state. The
	// broker does not remove the namespace from the topic and group names in that report. The tool sees them exactly as
	// the consumer has written them.
	protocol.UpdateAndCreateSubscriptionGroup:     {request: inRequest(fullGroupConfig)},
	protocol.UpdateAndCreateSubscriptionGroupList: {request: inRequest(fullGroupConfigs)},
	protocol.DeleteSubscriptionGroup:              inHeader,
	protocol.DeleteSubscriptionGroupList:          {request: inRequest(fullDeletedGroups)},
	protocol.SetMessageRequestMode:                {request: inRequest(fullRequestMode)},
	protocol.CloneGroupOffset:                     inHeader,
	protocol.QueryCorrectionOffset:                inHeader,
	protocol.GetProducerConnectionList:            inHeader,
	protocol.GetConsumerRunningInfo:               inHeader,
	protocol.ConsumeMessageDirectly:               inHeader,
	protocol.InvokeBrokerToGetConsumerStatus:      inHeader,

	protocol.GetSubscriptionGroupConfig:    {fields: usualFields, response: inResponse(shortGroupConfig)},
	protocol.GetAllSubscriptionGroupConfig: {fields: usualFields, response: inResponse(shortGroupTable), listsAll: true},
	protocol.UpdateAndGetGroupForbidden:    {fields: usualFields, response: inResponse(shortForbidden)},
	protocol.GetConsumerConnectionList:     {fields: usualFields, response: inResponse(shortConnections)},
	protocol.QueryTopicsByConsumer:         {fields: usualFields, response: inResponse(shortTopicList)},
	protocol.QuerySubscriptionByConsumer:   {fields: usualFields, response: inResponse(shortSubscription)},
	protocol.GetConsumeStats:               {fields: usualFields, response: inResponse(shortConsumeStats)},
	protocol.QueryConsumeTimeSpan:          {fields: usualFields, response: inResponse(shortTimeSpans)},
	protocol.InvokeBrokerToResetOffset:     {fields: usualFields, response: inResponse(shortOffsets)},

	// Refuse the following requests if they are sent with a namespace, because they show the internals of a broker.
	// Only mqadmin sends these requests, and mqadmin cannot set a namespace.
	protocol.GetBrokerConsumeStats: nil,
	protocol.QueryConsumeQueue:     nil,
	protocol.GetBrokerLiteInfo:     nil,
	protocol.GetParentTopicInfo:    nil,
	protocol.GetLiteTopicInfo:      nil,
	protocol.GetLiteClientInfo:     nil,
	protocol.GetLiteGroupInfo:      nil,
	protocol.TriggerLiteDispatch:   nil,
}
