// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

import (
	"cmp"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/broker/retry"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pullRefusal is an error response to a pull.
type pullRefusal struct {
	protocol.Error
	forbidden int32 // the kind of missing permission (protocol.ForbiddenTopic, ...), or 0
}

// refusePull returns a refusal that is not about permissions.
func refusePull(code int32, format string, a ...any) *pullRefusal {
	return &pullRefusal{Error: *protocol.Errorf(code, format, a...)}
}

// forbidPull returns a refusal because of a missing permission.
func forbidPull(what int32, format string, a ...any) *pullRefusal {
	return &pullRefusal{Error: *protocol.Errorf(protocol.NoPermission, format, a...), forbidden: what}
}

// refusalOf converts err to a pullRefusal. It returns nil if err is nil.
func refusalOf(err *protocol.Error) *pullRefusal {
	if err == nil {
		return nil
	}
	return &pullRefusal{Error: *err}
}

// admit returns a refusal if an attempt to serve a pull is not allowed. Otherwise it sets the topic, consumer group,
// filter and read request of p, and returns nil.
func (h *Reader) admit(p *pulling) (refusal *pullRefusal) {
	if h.d.Refusal != nil {
		if err := h.d.Refusal(); err != nil {
			return &pullRefusal{Error: *err}
		}
	}
	if p.held == nil {
		refusal = h.check(p)
	} else {
		refusal = h.recheck(p)
	}
	if refusal != nil {
		return refusal
	}
	p.read = store.ReadRequest{
		Topic:      p.topic.TopicName,
		QueueID:    p.req.QueueID,
		Offset:     p.req.QueueOffset,
		MaxCount:   int(p.req.MaxMessages),
		Inspection: p.group.GroupName == protocol.GroupTools,
	}
	if p.req.LargeMessages > max(p.req.MaxMessages, 0) {
		p.read.MaxCount = int(min(p.req.LargeMessages, store.MaxLargeCount))
		p.read.Large = true
	}
	if !p.filter.MatchesAll() {
		p.read.Filter = &p.filter
	}
	if p.topic.IsRetry() && retry.IsRecorded(p.topic) {
		// Several consumer groups can share a retry topic, and each of them must see only its own retried messages.
		// Other readers, such as tools, see all messages.
		if _, fits := protocol.RetryOwnerFor(p.topic.TopicName, p.group.GroupName); fits {
			p.read.Filter = &retry.Filter{Topic: p.topic.TopicName, Group: p.group.GroupName, Next: p.read.Filter}
		}
	}
	if p.held != nil {
		p.read.FilterTime = maxFilterTime
	} else if p.req.QueueOffset == 0 && !h.d.Role.IsMaster() &&
		h.d.Offsets.PulledAtStart(p.req.Topic, p.req.Group, p.req.QueueID) {
		h.d.KeepStart(p.req.Topic, p.req.Group, p.req.QueueID)
	}
	return nil
}

// check returns a refusal if a new pull is not allowed, and otherwise nil. It makes the same checks as RocketMQ, in the
// same order.
func (h *Reader) check(p *pulling) *pullRefusal {
	cfg := p.cfg
	if err := protocol.CheckBrokerName(p.req.BrokerName, cfg.Broker); err != nil {
		return &pullRefusal{Error: *err}
	}
	if !protocol.CanRead(cfg.Perm) {
		return forbidPull(protocol.ForbiddenBroker, "the broker[%s] pulling message is forbidden", cfg.IP)
	}
	if p.req.Lite && !cfg.LitePull {
		return forbidPull(protocol.ForbiddenBroker, "the broker[%s] for lite pull consumer is forbidden", cfg.IP)
	}
	p.group = h.d.Groups.FindFor(p.req.Peer, p.req.Group)
	p.topic = nil
	if p.group != nil && p.group.ConsumeEnable {
		p.topic = h.d.Topics.GetBytes(p.req.Topic)
	}
	if refusal := readable(p); refusal != nil {
		return refusal
	}
	if p.req.QueueID < 0 || p.req.QueueID >= p.topic.ReadQueueNums {
		return refusePull(protocol.InvalidParameter,
			"queueId[%d] is illegal, topic:[%s] topicConfig.readQueueNums:[%d] consumer:[%s]",
			p.req.QueueID, p.req.Topic, p.topic.ReadQueueNums, p.req.Peer.RemoteAddr())
	}
	consumers := h.d.Members.ConsumersBytes(p.req.Group)
	if refusal := h.subscription(p, consumers); refusal != nil {
		return refusal
	}
	if cfg.RejectPull && !isMember(consumers, p.req.Peer) && !protocol.IsPredefinedGroup(p.group.GroupName) {
		return groupOffline()
	}
	if cfg.Broadcast {
		h.setPuller(p, consumers, p.req.Peer)
	}
	return nil
}

// readable returns a refusal if the consumer group or topic of a pull does not exist or may not be read.
func readable(p *pulling) *pullRefusal {
	group := p.req.Group
	topic := p.req.Topic
	switch {
	case p.group == nil:
		return refusePull(protocol.SubscriptionGroupNotExist, "subscription group [%s] does not exist, %s", group,
			protocol.HelpSuffix)
	case !p.group.ConsumeEnable:
		return forbidPull(protocol.ForbiddenGroup, "subscription group no permission, %s", group)
	case p.topic == nil:
		return refusePull(protocol.TopicNotExist, "topic[%s] not exist, apply first please!%s", topic,
			protocol.HelpSuffix)
	case !protocol.CanRead(p.topic.Perm):
		return forbidPull(protocol.ForbiddenTopic, "the topic[%s] pulling message is forbidden", topic)
	}
	return nil
}

// recheck repeats the checks whose outcome can have changed while the pull was held.
func (h *Reader) recheck(p *pulling) *pullRefusal {
	cfg := p.cfg
	// Use Get, which creates nothing, because the topic or the consumer group may have been deleted meanwhile.
	p.topic, p.group = h.d.Topics.Get(p.held.Topic), h.d.Groups.Get(p.held.group)
	if !protocol.CanRead(cfg.Perm) {
		return forbidPull(protocol.ForbiddenBroker, "the broker[%s] pulling message is forbidden", cfg.IP)
	}
	if refusal := readable(p); refusal != nil {
		return refusal
	}
	if p.filter.NeedsProperties() && !cfg.FilterProperties {
		return refusalOf(RefuseExpression(protocol.ExpressionSQL92))
	}
	return nil
}

// isMember reports whether the client on the connection conn counts as a member of a consumer group. It returns
// false if the group has no members. If the members are push consumers, it returns true for every client, even for
// a client that has sent no heartbeat. If they are pull consumers, it returns true only if conn is the connection
// of a member.
func isMember(consumers *group.Consumers, conn Peer) bool {
	return consumers != nil && (consumers.Type != protocol.ConsumeActively ||
		slices.ContainsFunc(consumers.Members, func(c group.Client) bool { return c.Conn.ID() == conn.ID() }))
}

func groupOffline() *pullRefusal {
	return refusePull(protocol.SubscriptionNotExist, "the consumer's group info not exist%s", protocol.HelpSuffix)
}

// subscription sets the filter of a pull, from the subscription in the request or from the heartbeats of the consumer
// group's members.
//
// Members may have different subscriptions for a while, for example during a deployment. Each pull is then filtered by
// the subscription of its own member, because the group's subscription could skip messages that this member wants.
func (h *Reader) subscription(p *pulling, consumers *group.Consumers) *pullRefusal {
	if p.req.SysFlag&protocol.PullSubscription != 0 {
		var err *protocol.Error
		p.filter, err = h.d.Filters.Parse(p.group.GroupName, p.topic.TopicName, p.req.ExpressionType,
			p.req.Subscription)
		return refusalOf(err)
	}
	if consumers == nil {
		return groupOffline()
	}
	group := p.group.GroupName
	topic := p.topic.TopicName
	sub := consumers.Subscription(p.req.Topic)
	own, differ := consumers.OwnSubscription(p.req.Peer.ID(), topic)
	switch {
	case !p.group.ConsumeBroadcastEnable && consumers.Model == protocol.Broadcasting:
		return forbidPull(protocol.ForbiddenBroadcast, "the consumer group[%s] can not consume by broadcast way", group)
	case !h.d.Groups.Readable(p.req.Group, p.req.Topic):
		return forbidPull(protocol.ForbiddenSubscription, "the consumer group[%s] is forbidden for topic[%s]", group,
			topic)
	case sub == nil:
		return refusePull(protocol.SubscriptionNotExist, "the consumer's subscription not exist%s", protocol.HelpSuffix)
	case ((differ && own == nil) || cmp.Or(own, sub).SubVersion < p.req.SubVersion) &&
		filtersItself(&p.req.PullRequest):
		p.filter = Filter{Filter: filter.All()}
		return nil
	case sub.SubVersion < p.req.SubVersion:
		return refusePull(protocol.SubscriptionNotLatest, "the consumer's subscription not latest")
	}
	var err *protocol.Error
	// The broker keeps a compiled SQL92 expression only for the subscription of the whole consumer group. This member
	// subscribes with a different expression, so parse that expression here.
	if own != nil && own != sub && !protocol.IsTagExpression(own.ExpressionType) {
		p.filter, err = h.d.Filters.Parse(group, topic, []byte(own.ExpressionType), []byte(own.SubString))
	} else {
		p.filter, err = h.d.Filters.Subscribed(group, topic, cmp.Or(own, sub), p.req.SubVersion)
	}
	return refusalOf(err)
}

// filtersItself reports whether the client drops messages with unwanted tags itself. RocketMQ's clients do so, because
// the broker compares only the hash codes of tags.
//
// The result matters if the subscription version in a pull is newer than the version in the client's heartbeats.
// The broker then does not know the client's current filter, and normally refuses the pull. If the client filters
// by itself, the broker sends it all messages instead.
//
// This avoids a stall that affected one consumer in ten. A Java 5.x client rebalances one second after its start,
// and gives its subscription a new version. It skips the heartbeat for the new version if another thread is sending
// the first periodic heartbeat at that moment. The broker would then refuse all pulls until the next heartbeat, 30
// s later.
func filtersItself(req *protocol.PullRequest) bool {
	return string(req.ExpressionType) == protocol.ExpressionTag && len(req.Subscription) == 0
}
