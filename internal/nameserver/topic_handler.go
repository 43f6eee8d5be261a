// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"log/slog"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// topicHandler handles the requests about topics: 105, 206, 216, 217, 224, 304, 311, 312, 313. RocketMQ's clusterTest mode,
// which looks up unknown topics in a second name server domain, is not supported.
type topicHandler struct {
	config  *config.Live[Config]
	table   *routeTable
	kv      *kvConfig
	metrics *metrics
	started time.Time
	log     *slog.Logger
	retries retryRequests
	// defined returns routeOptions.defined for a topic.
	defined func(topic string) string

	templates *templateRoutes
}

// noRoute is RocketMQ's text of TOPIC_NOT_EXIST. Clients and their users search for it.
const noRoute = "No topic route info in name server for the topic: %s\n" +
	"See https://rocketmq.apache.org/docs/bestPractice/06FAQ for further details."

// route returns the route of a topic.
func (h *topicHandler) route(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.RouteRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	cfg := &h.config.Load().Routes
	if cfg.WaitForBroker && time.Since(h.started) < cfg.StartupWait {
		h.metrics.routes.WithLabelValues("not_ready").Inc()
		return nil, &protocol.Error{Code: protocol.SystemError, Remark: "name server not ready"}
	}
	if _, asks := x.Request.Fields.Get(namespace.QueryField); asks {
		return h.table.namespaceSetting(x.Request.Fields.Text(namespace.ClusterField))
	}
	q.Topic = h.table.resolveAlias(q.Topic)
	if namespace.Of(x) != "" {
		if err := h.table.checkNamespaces(q.Topic); err != nil {
			return nil, err
		}
	}
	resp, mapped := h.table.addressResponse(x)
	o := routeOptions{actingMaster: cfg.ActingMaster, mapped: mapped, defined: h.defined(q.Topic)}
	if cfg.OrderConf {
		if order, ok := h.kv.get(protocol.NamespaceOrderTopics, q.Topic); ok && len(order) <= maxKVEntry {
			o.order = order
		}
	}
	body, ok := h.encoded(x, &q, o)
	if !ok {
		h.metrics.routes.WithLabelValues("unknown").Inc()
		h.templates.noteMissing(x.Conn.ID(), q.Topic)
		return nil, protocol.Errorf(protocol.TopicNotExist, noRoute, q.Topic)
	}
	if time.Since(h.started) < registrationTime && lacksMaster(body) {
		return nil, router.ErrWouldBlock
	}
	if q.Topic == protocol.TopicDefault {
		body = h.templates.narrow(x.Conn.ID(), q.NewTopic, body, dialectOf(x, &q))
	}
	h.metrics.routes.WithLabelValues("found").Inc()
	resp.Body = body
	return resp, nil
}

// dialectOf returns the dialect of JSON that the sender of a request for a route can read.
func dialectOf(x *remoting.Exchange, q *protocol.RouteRequest) javajson.Dialect {
	if x.Request.Version >= protocol.V4_9_4 || q.AcceptStandardJSONOnly {
		return javajson.Standard
	}
	return javajson.Bare
}

// registrationTime is the time after the start in which all brokers that are running register. Requests for a route without one of the masters
// wait until then: clients would use it for 30 s.
const registrationTime = time.Second

// lacksMaster reports whether a route contains a broker group without its master.
func lacksMaster(body []byte) bool {
	var route protocol.TopicRouteData
	if javajson.Unmarshal(body, &route) != nil {
		return false
	}
	return slices.ContainsFunc(route.BrokerDatas, func(b protocol.BrokerData) bool { return b.Master() == "" })
}

// encoded returns the JSON of a route in the dialect that the client can read; ok is false if there is no route.
func (h *topicHandler) encoded(x *remoting.Exchange, q *protocol.RouteRequest, o routeOptions) (body []byte, ok bool) {
	dialect := dialectOf(x, q)
	if zone := h.preferredZone(q); zone != "" {
		if body, ok := h.table.routeInZone(q.Topic, zone, dialect, o); ok {
			return body, true
		}
	}
	body, fresh, ok := h.table.route(q.Topic, dialect, o)
	if fresh {
		h.metrics.encodings.Inc()
	}
	if !ok && protocol.IsRetryTopic(q.Topic) && h.retries.repeated(x.Conn.ID(), q.Topic) {
		return h.table.futureRetryRoute(q.Topic, dialect, o)
	}
	return body, ok
}

// register sets the queues of a topic on registered brokers.
func (h *topicHandler) register(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.RegisterTopicInNameServerRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if err := checkNames(q.Topic); err != nil {
		return nil, err
	}
	if len(x.Request.Body) == 0 {
		return &remoting.Command{}, nil
	}
	var r protocol.TopicRouteData
	if err := javajson.UnmarshalUntrusted(x.Request.Body, &r); err != nil {
		return nil, protocol.Errorf(protocol.SystemError, "body is not a route: %v", err)
	}
	h.table.registerTopic(q.Topic, r.QueueDatas)
	h.log.Info("topic registered by request", "topic", q.Topic, "addr", x.Conn.RemoteAddr())
	return &remoting.Command{}, nil
}

func (h *topicHandler) remove(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.DeleteTopicInNameServerRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if err := checkNames(q.Topic, q.ClusterName); err != nil {
		return nil, err
	}
	abandoned, text := x.Conn.PeerClosed(), "topic deleted by request"
	if abandoned {
		text += ", except at elected masters: the sender has disconnected, so the request may be outdated"
	}
	h.table.deleteTopic(q.Topic, q.ClusterName, abandoned)
	h.log.Info(text, "topic", q.Topic, "cluster", q.ClusterName, "addr", x.Conn.RemoteAddr())
	return &remoting.Command{}, nil
}

var errListOff = &protocol.Error{Code: protocol.SystemError, Remark: "disable"}

func (h *topicHandler) all(x *remoting.Exchange) (*remoting.Command, error) {
	if !h.config.Load().Routes.AllTopicList {
		return nil, errListOff
	}
	return h.listForTool(x, h.table.allTopics())
}

func (h *topicHandler) ofCluster(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.TopicsByClusterRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if !h.config.Load().Routes.TopicList {
		return nil, errListOff
	}
	return h.listForTool(x, h.table.topicsOfCluster(q.Cluster))
}

// system returns the names of clusters and brokers. Unlike the other lists it cannot be disabled.
func (h *topicHandler) system(*remoting.Exchange) (*remoting.Command, error) {
	names, addr := h.table.systemTopics()
	return jsonBody(&protocol.TopicList{BrokerAddr: addr, TopicList: names}), nil
}

func (h *topicHandler) unit(*remoting.Exchange) (*remoting.Command, error) {
	return h.list(h.table.unitTopics)
}

func (h *topicHandler) unitSub(*remoting.Exchange) (*remoting.Command, error) {
	return h.list(h.table.unitSubTopics)
}

func (h *topicHandler) unitSubOnly(*remoting.Exchange) (*remoting.Command, error) {
	return h.list(h.table.unitSubOnlyTopics)
}

func (h *topicHandler) list(names func() []string) (*remoting.Command, error) {
	if !h.config.Load().Routes.TopicList {
		return nil, errListOff
	}
	return topicList(names()), nil
}

func topicList(names []string) *remoting.Command {
	names, remark := protocol.FitNames(names)
	answer := jsonBody(&protocol.TopicList{TopicList: names})
	answer.Remark = remark
	return answer
}
