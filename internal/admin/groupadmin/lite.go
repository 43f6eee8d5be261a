// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LiteAnswer is the answer of one broker about lite topics. Info is nil if the broker has failed.
type LiteAnswer[T any] struct {
	admin.Broker
	Info *T
}

// askLite sends a request about lite topics to some brokers.
func askLite[T any](ctx context.Context, a *admin.Conn, brokers []admin.Broker, code int32, h any) ([]LiteAnswer[T], error) {
	return admin.Each("ask about lite topics", brokers, func(b admin.Broker) (answer LiteAnswer[T], err error) {
		answer.Broker = b
		resp, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: code, Header: header.Of(h)})
		if err != nil {
			return answer, err
		}
		if code == protocol.TriggerLiteDispatch { // the response has no body
			answer.Info = new(T)
			return answer, nil
		}
		answer.Info, err = admin.Read[T](resp, "the state of lite topics")
		return answer, err
	})
}

// askParent is askLite for the brokers of a parent topic, or for the one with a name.
func askParent[T any](ctx context.Context, a *admin.Conn, parent, only string, code int32, h protocol.LiteInfoHeader) ([]LiteAnswer[T], error) {
	data, err := a.TopicRoute(ctx, parent)
	if err != nil {
		return nil, err
	}
	var brokers []admin.Broker
	for _, b := range route.New(parent, data).Brokers {
		if only == "" || b.Name == only {
			brokers = append(brokers, admin.Broker{Cluster: b.Cluster, Name: b.Name, Addr: a.ReadAddr(b)})
		}
	}
	if len(brokers) == 0 {
		return nil, admin.UnknownName("topic %s has no broker %s", parent, only)
	}
	return askLite[T](ctx, a, brokers, code, h)
}

// LiteBrokers returns the numbers of lite topics and subscriptions at the masters of a target.
func LiteBrokers(ctx context.Context, a *admin.Conn, t admin.Target) ([]LiteAnswer[protocol.BrokerLiteInfo], error) {
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	return askLite[protocol.BrokerLiteInfo](ctx, a, masters, protocol.GetBrokerLiteInfo, protocol.LiteInfoHeader{})
}

// LiteParent returns the number of lite topics and the groups of a parent topic.
func LiteParent(ctx context.Context, a *admin.Conn, parent string) ([]LiteAnswer[protocol.ParentTopicInfo], error) {
	return askParent[protocol.ParentTopicInfo](ctx, a, parent, "", protocol.GetParentTopicInfo, protocol.LiteInfoHeader{Topic: parent})
}

// LiteTopic returns the offsets and the subscribers of a lite topic.
func LiteTopic(ctx context.Context, a *admin.Conn, parent, name string) ([]LiteAnswer[protocol.LiteTopicInfo], error) {
	return askParent[protocol.LiteTopicInfo](ctx, a, parent, "", protocol.GetLiteTopicInfo, protocol.LiteInfoHeader{Parent: parent, LiteTopic: name})
}

// LiteClient returns the lite topics of a client, up to 1000 of each broker.
func LiteClient(ctx context.Context, a *admin.Conn, parent, group, clientID string) ([]LiteAnswer[protocol.LiteClientInfo], error) {
	h := protocol.LiteInfoHeader{Parent: parent, Group: group, ClientID: clientID, MaxCount: 1000}
	return askParent[protocol.LiteClientInfo](ctx, a, parent, "", protocol.GetLiteClientInfo, h)
}

// LiteGroup returns the lag of a group in one lite topic, or if name is "", in all, with the top lite topics of each broker.
func LiteGroup(ctx context.Context, a *admin.Conn, parent, group, name string, top int32) ([]LiteAnswer[protocol.LiteGroupInfo], error) {
	return askParent[protocol.LiteGroupInfo](ctx, a, parent, "", protocol.GetLiteGroupInfo, protocol.LiteInfoHeader{Group: group, LiteTopic: name, TopK: top})
}

// DispatchLite makes brokers look for messages in all lite topics of a group. clientID and broker select one each, unless they are "".
func DispatchLite(ctx context.Context, a *admin.Conn, parent, group, clientID, broker string) ([]LiteAnswer[struct{}], error) {
	return askParent[struct{}](ctx, a, parent, broker, protocol.TriggerLiteDispatch, protocol.LiteInfoHeader{Group: group, ClientID: clientID})
}

// ListedLiteTopic is a lite topic at a broker.
type ListedLiteTopic struct {
	protocol.LiteTopicState
	Broker string `json:"broker"`
}

// LiteTopics returns the q.Max lite topics with the most unread messages, and the number of all that match. If some brokers failed, the
// result contains the responses of the others.
func LiteTopics(ctx context.Context, a *admin.Conn, t admin.Target, q protocol.ListLiteTopicsHeader) (topics []ListedLiteTopic, total int64, err error) {
	if q.Max < 1 || q.Max > protocol.MaxLiteTopicsListed {
		return nil, 0, admin.Invalid("the limit is %d: want 1 to %d", q.Max, protocol.MaxLiteTopicsListed)
	}
	brokers, err := a.MastersOfTopic(ctx, t, q.Topic)
	if err != nil {
		return nil, 0, err
	}
	answers, err := askLite[protocol.LiteTopicList](ctx, a, brokers, protocol.ListLiteTopics, q)
	for _, answer := range answers {
		if answer.Info == nil {
			continue
		}
		total += answer.Info.Total
		for _, s := range answer.Info.Topics {
			topics = append(topics, ListedLiteTopic{s, answer.Name})
		}
	}
	slices.SortStableFunc(topics, func(a, b ListedLiteTopic) int { return a.Compare(b.LiteTopicState) })
	return topics[:min(len(topics), int(q.Max))], total, err
}

// QueueText returns the id of a queue in the progress of a group, for people.
func QueueText(id int32) string {
	if id == protocol.AllLiteTopics {
		return "lite"
	}
	return strconv.Itoa(int(id))
}

// checkParent gives a notice if a group was bound to a topic that is no parent of lite topics. That is no error, because a script may create
// the topic later.
func checkParent(ctx context.Context, a *admin.Conn, group, parent string) {
	configs, err := topicadmin.TopicConfigs(ctx, a, admin.Target{}, parent) // the user may lack the right
	if errors.Is(err, admin.ErrNoTopic) {
		a.Notice("group %s has lite.bind.topic=%s, which does not exist: create that topic with the attribute message.type=LITE", group, parent)
	}
	for _, c := range configs {
		if c.Attributes["message.type"] != "LITE" {
			a.Notice("group %s has lite.bind.topic=%s, which lacks the attribute message.type=LITE: the group receives no lite topics", group, parent)
			return
		}
	}
}
