// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file tells access control which fields of each request contain the names of topics and consumer groups. For
// example, a pull then needs the Sub permission only on the topic and the group that it names. Without this
// information, access control would require that permission on all topics or all consumer groups.

package rights

import (
	"bytes"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// requestRights returns a router.Rights for each request code. It tells access control which parts of the request
// contain the names of topics and consumer groups, so that the caller's permissions on them can be checked.
func requestRights() map[int32]router.Rights {
	all := map[int32]router.Rights{}
	set := func(r router.Rights, codes ...int32) {
		for _, code := range codes {
			all[code] = r
		}
	}
	topic := []string{"topic"}
	group := []string{"group"}
	consumerGroup := []string{"consumerGroup"}

	// Requests of producers. Sends are not listed here: their routes set their access check, NeedSend.
	set(router.Rights{Stored: true}, protocol.EndTransaction, protocol.ViewMessageByID, protocol.ResumeCheckHalfMessage)
	set(router.Rights{Topic: topic}, protocol.RecallMessage, protocol.QueryMessage, protocol.SearchMessages)
	set(router.Rights{Stored: true, Note: "other topics are not searched"}, protocol.QueryAllTopics)
	set(router.Rights{Stored: true, Note: "other topics, and groups without Get or Sub, are left out"}, protocol.FindCopies)

	// Requests of consumers.
	set(router.Rights{Find: needAsMember, Lasts: router.LongPoll}, protocol.PullMessage, protocol.LitePullMessage)
	set(router.Rights{Find: needPop, Lasts: router.LongPoll}, protocol.PopMessage)
	set(router.Rights{Topic: topic, Group: consumerGroup, Lasts: router.LongPoll},
		protocol.Notification, protocol.PopLiteMessage)
	set(router.Rights{Topic: topic, Group: consumerGroup},
		protocol.PeekMessage, protocol.PollingInfo, protocol.GetConsumeMode)
	set(router.Rights{Topic: topic, Group: group},
		protocol.QuerySubscriptionByConsumer, protocol.QueryConsumeTimeSpan, protocol.UpdateAndGetGroupForbidden,
		protocol.InvokeBrokerToResetOffset, protocol.InvokeBrokerToGetConsumerStatus, protocol.GetMessageState)
	set(router.Rights{Topic: topic, Group: group, Or: auth.Update}, protocol.PreviewSkip)
	set(router.Rights{Find: needSkip, Note: "a dead letter also needs Sub on the topic"}, protocol.SkipMessages)
	set(router.Rights{
		Find: inBody(func(n needs, b *protocol.RenewHeldBody) { n.group(b.Group) }),
	}, protocol.RenewHeldMessages)
	set(router.Rights{
		Find: needLiteView,
		Note: "on the groups that the request names",
	}, protocol.ListLiteTopics, protocol.PreviewLiteMove)
	set(router.Rights{Find: needAck}, protocol.AckMessage, protocol.ChangeMessageInvisibleTime)
	set(router.Rights{Find: inBody(needBatchAck)}, protocol.BatchAckMessage)
	set(router.Rights{Group: group, Stored: true}, protocol.ConsumerSendMsgBack)
	set(router.Rights{
		Find:  inBody(needHeartbeat),
		Lasts: router.Session,
		Note:  "a producer needs no right",
	}, protocol.HeartBeat)
	set(router.Rights{Find: needLeave, Note: "a producer needs no right"}, protocol.UnregisterClient)
	set(router.Rights{Find: inBody(needLocks)}, protocol.LockBatchMQ, protocol.UnlockBatchMQ)
	set(router.Rights{Find: inBody(needLiteSubscriptions), Lasts: router.Session}, protocol.LiteSubscriptionCtl)
	set(router.Rights{
		Find: inBody(func(n needs, b *protocol.QueryAssignmentBody) { n.topicAndGroup(b.Topic, b.ConsumerGroup) }),
	}, protocol.QueryAssignment)
	set(router.Rights{Group: consumerGroup, Or: auth.Get}, protocol.GetConsumerListByGroup)
	set(router.Rights{Find: needAsMember, Or: auth.Get}, protocol.QueryConsumerOffset)
	set(router.Rights{Find: needAsMember, Or: auth.Update}, protocol.UpdateConsumerOffset)
	set(router.Rights{Topic: topic, Or: auth.Get},
		protocol.GetMaxOffset, protocol.GetMinOffset,
		protocol.SearchOffsetByTimestamp, protocol.GetEarliestMsgStoreTime)

	// Requests of administration tools.
	set(router.Rights{Topic: topic},
		protocol.GetTopicDefinition, protocol.AddResends, protocol.ClaimResend, protocol.PurgeTopic, protocol.SetQueueNumbers, protocol.TrimQueue,
		protocol.UpdateAndCreateTopic, protocol.DeleteTopicInBroker, protocol.QueryTopicConsumeByWho,
		protocol.ListTransactions, protocol.ListTimers,
		protocol.CancelTimer, protocol.DeliverTimer, protocol.QueryCorrectionOffset, protocol.QueryConsumeQueue, protocol.GetParentTopicInfo)
	set(router.Rights{Find: needNamespace, Note: "on all topics of the namespace"}, protocol.ListNamespaces)
	set(router.Rights{Topic: topic, Or: auth.Delete}, protocol.PlanPurge)
	set(router.Rights{Find: needNamespace, Note: "on all topics of the namespace"}, protocol.GetNamespaceUsage)
	set(router.Rights{Topic: topic, Or: auth.Pub | auth.Sub}, protocol.GetTopicConfig)
	set(router.Rights{
		Topic: topic,
		Or:    auth.Sub,
	}, protocol.GetTopicStatsInfo, protocol.GetTopicSize, protocol.GetResends)
	set(router.Rights{Find: needContents, Or: auth.Sub}, protocol.GetTopicContents)
	set(router.Rights{Topic: []string{"parentTopic"}}, protocol.GetLiteTopicInfo)
	set(router.Rights{Find: inBody(needTopicList)}, protocol.UpdateAndCreateTopicList)
	set(router.Rights{Find: inBody(needDeletedTopics)}, protocol.DeleteTopicInBrokerList)
	set(router.Rights{
		Find: inBody(needDefinitions),
		Note: "also Get on the cluster unless the user is confined, and Update on it for settings",
	}, protocol.ApplyDefinitions)
	set(router.Rights{Group: group, Or: auth.Sub}, protocol.GetSubscriptionGroupConfig)
	set(router.Rights{Group: group},
		protocol.QueryTopicsByConsumer, protocol.GetLiteClientInfo, protocol.GetLiteGroupInfo,
		protocol.TriggerLiteDispatch)
	set(router.Rights{Group: group, Or: auth.Get | auth.Sub, Note: "without a name, on all groups"}, protocol.CheckConsumerGroups)
	set(router.Rights{Group: group}, protocol.PauseMember)
	set(router.Rights{Group: group, Or: auth.Sub | auth.Update}, protocol.GetGroupHistory)
	set(router.Rights{Group: group, Or: auth.Sub}, protocol.BeginReplay)
	set(router.Rights{Topic: topic, Group: group}, protocol.ReadConsumed)
	set(router.Rights{Topic: topic, Group: group}, protocol.DeleteOffsets, protocol.PreviewDeleteOffsets, protocol.DeleteDepartedOffsets)
	set(router.Rights{Topic: topic, Note: "groups without Get or Sub are left out"}, protocol.GetLogHolds)
	set(router.Rights{Group: []string{"groupName"}, Note: consumerLaneNote}, protocol.DeleteSubscriptionGroup)
	set(router.Rights{Find: inBody(needDeletedGroups), Note: consumerLaneNote}, protocol.DeleteSubscriptionGroupList)
	set(router.Rights{Group: consumerGroup, Or: auth.Sub}, protocol.GetConsumerConnectionList)
	set(router.Rights{Group: consumerGroup}, protocol.GetConsumerRunningInfo)
	set(router.Rights{Group: consumerGroup, Stored: true}, protocol.ConsumeMessageDirectly)
	set(router.Rights{Topic: topic, Group: []string{"srcGroup", "destGroup"}}, protocol.CloneGroupOffset)
	set(router.Rights{
		Find: needConsumeStats,
		Or:   auth.Sub,
		Note: "without a topic, only on the group",
	}, protocol.GetConsumeStats)
	set(router.Rights{
		Find: inBody(func(n needs, b *protocol.SubscriptionGroupConfig) { n.group(b.GroupName) }),
		Note: consumerLaneNote,
	}, protocol.UpdateAndCreateSubscriptionGroup)
	set(router.Rights{Find: inBody(needGroupList), Note: consumerLaneNote},
		protocol.UpdateAndCreateSubscriptionGroupList)
	set(router.Rights{
		Find: inBody(func(n needs, b *protocol.MessageRequestMode) { n.topicAndGroup(b.Topic, b.ConsumerGroup) }),
	}, protocol.SetMessageRequestMode)
	return all
}

// consumerLaneNote is a note for the generated table of rights. admin.LaneChanges.checkRights enforces the rule in the note
// when a user creates, changes or deletes a consumer lane.
//
// A consumer lane is a group that takes messages away from another group, its base. For example, "billing-canary" takes
// 5 percent of the messages of "billing". So whoever changes "billing-canary" also changes what "billing" receives.
const consumerLaneNote = "a consumer lane also needs Create on its base group"

// needs is a helper for checking the caller's rights on topics and consumer groups. Its methods take the names to
// check. An empty name stands for all topics or all consumer groups.
type needs struct {
	check *auth.Check
	// actions is a set of rights, such as auth.Get|auth.Sub. The caller needs at least one of them on each topic or
	// consumer group that is checked.
	actions auth.Actions
}

func (n needs) topic(name string) { n.check.Need(n.actions, auth.Topic, []byte(name)) }
func (n needs) group(name string) { n.check.Need(n.actions, auth.Group, []byte(name)) }

// topicAndGroup checks the caller's rights on a topic and on a consumer group.
//
// The topic may be a retry topic that this group shares with another group. topicAndGroup does not check the rights on
// that other group. So use it only for a request that cannot return the other group's messages, such as an
// acknowledgement.
func (n needs) topicAndGroup(topic, group string) {
	// Two groups can share a retry topic. For example, %RETRY%a_b holds the retries of group "a_b", and also the POP
	// retries of group "a" in topic "b". To read such a topic, a caller normally needs rights on both groups. AsMember
	// names the caller's own group, so that access control can skip the check for the other group.
	n.check.AsMember([]byte(group))
	n.topic(topic)
	n.group(group)
}

// inBody builds the access check (router.Rights.Find) for a request that names its topics and consumer groups in its
// JSON body.
//
// The returned function decodes the body into a T, as the request's handler does. It passes the decoded body to the
// callback, which lists the rights that the client needs.
func inBody[T any](find func(needs, *T)) func(*auth.Check, auth.Actions, *remoting.Command) {
	return func(k *auth.Check, actions auth.Actions, req *remoting.Command) {
		body := new(T)
		n := needs{k, actions}
		if javajson.UnmarshalUntrusted(req.Body, body) != nil {
			n.topicAndGroup("", "")
			return
		}
		find(n, body)
	}
}

// NeedSend builds the access check (router.Rights.Find) for a send. The string parameters are the names of the header
// fields that hold the topic, the properties and the batch flag.
//
// A message can list light message queues (LMQs) that also receive it. The sender needs the right to send to each of
// these LMQs too.
func NeedSend(
	topics *topic.Table, topicField, propertiesField, batchField string,
) func(*auth.Check, auth.Actions, *remoting.Command) {
	dispatch := []byte(message.PropMultiDispatch)
	return func(k *auth.Check, actions auth.Actions, req *remoting.Command) {
		router.NeedFields(k, actions, auth.Topic, req, topicField)
		needOrigin(needs{k, auth.Pub | auth.Sub}, topics, req, topicField, propertiesField, batchField)
		queues := func(properties []byte) {
			for _, pair := range bytes.Split(properties, []byte{2}) {
				if name, list, _ := bytes.Cut(pair, []byte{1}); bytes.Equal(name, dispatch) {
					for queue := range bytes.SplitSeq(list, []byte(",")) {
						k.Need(actions, auth.Topic, queue)
					}
				}
			}
		}
		if properties, _ := req.Fields.Get(propertiesField); bytes.Contains(properties, dispatch) {
			queues(properties)
		}
		// The messages inside a batch can list light message queues (LMQs) too, but the batch is not decoded here. If
		// its bytes contain the name of the property that lists LMQs, it could go to any LMQ. So require the right to
		// send to all topics.
		batch, _ := req.Fields.Get(batchField)
		if bytes.EqualFold(batch, []byte("true")) && bytes.Contains(req.Body, dispatch) {
			k.Need(actions, auth.Topic, nil)
		}
	}
}

// needAck is the access check for acknowledging a POP message or changing its invisible time. The caller needs one of
// the given rights on both the consumer group and the topic.
//
// If the request names a POP retry topic, the right is checked on the topic to which the message was first sent.
func needAck(k *auth.Check, actions auth.Actions, req *remoting.Command) {
	topic, _ := req.Fields.Get("topic")
	group, _ := req.Fields.Get("consumerGroup")
	if bytes.HasPrefix(topic, []byte(protocol.RetryPrefix)) {
		subscribed, _ := protocol.SplitPopRetryTopic(string(group), string(topic))
		topic = []byte(subscribed)
	}
	k.Need(actions, auth.Topic, topic)
	k.Need(actions, auth.Group, group)
}

func needBatchAck(n needs, b *protocol.BatchAckBody) {
	for _, ack := range slices.Concat(b.Acks, b.Reported) {
		n.topicAndGroup(ack.Topic, ack.ConsumerGroup)
	}
}

func needHeartbeat(n needs, b *protocol.HeartbeatData) {
	for _, c := range b.ConsumerDataSet {
		n.check.AsMember([]byte(c.GroupName))
		n.group(c.GroupName)
		for _, s := range c.SubscriptionDataSet {
			if s != nil {
				n.topic(s.Topic)
			}
		}
	}
}

func needLeave(k *auth.Check, actions auth.Actions, req *remoting.Command) {
	if group, _ := req.Fields.Get("consumerGroup"); len(group) > 0 {
		k.Need(actions, auth.Group, group)
	}
}

func needLocks(n needs, b *protocol.LockBatchBody) {
	n.check.AsMember([]byte(b.ConsumerGroup))
	n.group(b.ConsumerGroup)
	for _, q := range b.MQSet {
		n.topic(q.Topic)
	}
}

func needLiteSubscriptions(n needs, b *protocol.LiteSubscriptions) {
	for i := range b.Subscriptions {
		n.topicAndGroup(b.Subscriptions[i].Topic, b.Subscriptions[i].Group)
	}
}

func needTopicList(n needs, b *protocol.CreateTopicListBody) {
	for _, c := range b.TopicConfigList {
		if c != nil {
			n.topic(c.TopicName)
		}
	}
}

func needGroupList(n needs, b *protocol.SubscriptionGroupListBody) {
	for _, c := range b.GroupConfigList {
		if c != nil {
			n.group(c.GroupName)
		}
	}
}

func needDeletedTopics(n needs, b *protocol.DeleteTopicListBody) {
	for _, name := range b.TopicList {
		n.topic(name)
	}
}

func needDeletedGroups(n needs, b *protocol.DeleteGroupListBody) {
	for _, name := range b.GroupNameList {
		n.group(name)
	}
}

func needDefinitions(n needs, b *protocol.Definitions) {
	if n.check.Confinement() == "" {
		n.check.Need(auth.Get, auth.Cluster, nil)
	}
	if len(b.Settings) > 0 {
		n.check.Need(auth.Update, auth.Cluster, nil)
	}
	for _, t := range b.Topics {
		if t.Config != nil {
			n.topic(t.Config.TopicName)
		}
	}
	for _, g := range b.Groups {
		if g.Config != nil {
			n.group(g.Config.GroupName)
		}
	}
}

func needContents(k *auth.Check, actions auth.Actions, req *remoting.Command) {
	for topic := range protocol.SplitTopics(req.Body) {
		if k.Settled() {
			return
		}
		needs{k, actions}.topic(topic)
	}
}

func needConsumeStats(k *auth.Check, actions auth.Actions, req *remoting.Command) {
	n := needs{k, actions}
	n.group(req.Fields.Text("consumerGroup"))
	for topic := range strings.SplitSeq(req.Fields.Text("topic")+";"+req.Fields.Text("topicList"), ";") {
		if topic != "" {
			n.topic(topic)
		}
	}
}

func needLiteView(k *auth.Check, actions auth.Actions, req *remoting.Command) {
	n := needs{k, actions}
	n.topic(req.Fields.Text("topic"))
	for _, field := range []string{"group", "srcGroup"} {
		if group := req.Fields.Text(field); group != "" {
			n.group(group)
		}
	}
}

// needSkip also requires the right to read a message that becomes a dead letter, because the right to the group suffices to read the copy.
func needSkip(k *auth.Check, actions auth.Actions, req *remoting.Command) {
	router.NeedFields(k, actions, auth.Topic, req, "topic")
	router.NeedFields(k, actions, auth.Group, req, "group")
	if dead := req.Fields.Text("deadLetter"); dead != "" && !strings.EqualFold(dead, "false") {
		router.NeedFields(k, auth.Sub, auth.Topic, req, "topic")
	}
}
