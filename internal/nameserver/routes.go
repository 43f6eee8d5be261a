// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// routes returns the handlers of all requests. Handlers that write to disk run on a pool, as do queries that wait for registrations. The others only
// access memory and run on the goroutine that reads the connection, in the order of the requests.
func (s *Server) routes(open string) []router.Route {
	cfg := s.config.Load()
	disk := router.NewPool(router.PoolConfig{Name: "default", Workers: cfg.Pool.Workers, Capacity: cfg.Pool.Capacity})
	// All of these wait for the same registrations, so more workers would not answer them earlier.
	waiting := router.NewPool(router.PoolConfig{Name: "query", Workers: 4, Capacity: 50000, ForClient: true})
	query := s.masterCheck.query
	broker := &brokerHandler{config: s.config, table: s.table, kv: s.kv, unregistrations: s.unregistrations, conns: s.conns,
		metadata: s.sharedKV.store, known: s.knownGroups, notify: s.notify, metrics: s.metrics, log: s.log, open: open}
	topic := &topicHandler{config: s.config, table: s.table, kv: s.kv, metrics: s.metrics, started: s.started, log: s.log}
	topic.templates = &templateRoutes{table: s.table, metadata: s.sharedKV.store}
	topic.defined = func(name string) string {
		return definedQueues(s.sharedKV.store, name, s.masterCheck.missingGroups())
	}
	kv := &kvHandler{kv: s.kv, shared: s.sharedKV, log: s.log}
	settings := s.settings
	named := router.Rights{Topic: []string{"topic"}}
	return s.redirector.addTo([]router.Route{
		{Code: protocol.PutKVConfig, Name: "PUT_KV_CONFIG", Access: router.Update.On(router.Cluster), Rights: orderRights(auth.Create), Handle: kv.put, Pool: disk},
		{Code: protocol.GetKVConfig, Name: "GET_KV_CONFIG", Access: router.Get.On(router.Cluster), Rights: orderRights(auth.Get | auth.Create | auth.Delete), Handle: kv.get},
		{Code: protocol.DeleteKVConfig, Name: "DELETE_KV_CONFIG", Access: router.Update.On(router.Cluster), Rights: orderRights(auth.Create | auth.Delete), Handle: kv.remove, Pool: disk},
		{Code: protocol.GetKVListByNamespace, Name: "GET_KVLIST_BY_NAMESPACE", Access: router.Get.On(router.Cluster), Handle: kv.list},

		{Code: protocol.RegisterBroker, Name: "REGISTER_BROKER", Access: router.Internal.On(router.Cluster), Handle: broker.register},
		{Code: protocol.UnregisterBroker, Name: "UNREGISTER_BROKER", Access: router.Internal.On(router.Cluster), Handle: broker.unregister},
		{Code: protocol.QueryDataVersion, Name: "QUERY_DATA_VERSION", Access: router.Internal.On(router.Cluster), Handle: broker.dataVersion},
		{Code: protocol.BrokerHeartbeat, Name: "BROKER_HEARTBEAT", Access: router.Internal.On(router.Cluster), Handle: broker.heartbeat},
		{Code: protocol.GetBrokerMemberGroup, Name: "GET_BROKER_MEMBER_GROUP", Access: router.Get.On(router.Cluster), Handle: broker.members},
		query(protocol.GetBrokerClusterInfo, "GET_BROKER_CLUSTER_INFO", router.Known.On(router.Cluster), broker.clusterInfo, waiting),
		{Code: protocol.WipeWritePermOfBroker, Name: "WIPE_WRITE_PERM_OF_BROKER", Access: router.Update.On(router.Cluster), Handle: broker.wipeWritePerm},
		{Code: protocol.AddWritePermOfBroker, Name: "ADD_WRITE_PERM_OF_BROKER", Access: router.Update.On(router.Cluster), Handle: broker.addWritePerm},
		s.knownGroups.forgetRoute(disk),

		query(protocol.GetRouteInfoByTopic, "GET_ROUTEINFO_BY_TOPIC", router.Open.On(router.Topic), topic.route, waiting),
		{Code: protocol.RegisterTopicInNameServer, Name: "REGISTER_TOPIC_IN_NAMESRV", Access: router.Create.On(router.Topic), Rights: named, Handle: topic.register},
		{Code: protocol.DeleteTopicInNameServer, Name: "DELETE_TOPIC_IN_NAMESRV", Access: router.Delete.On(router.Topic), Rights: named, Handle: topic.remove},
		query(protocol.GetAllTopicListFromNameServer, "GET_ALL_TOPIC_LIST_FROM_NAMESERVER", router.List.On(router.Topic), topic.all, waiting),
		query(protocol.GetTopicsByCluster, "GET_TOPICS_BY_CLUSTER", router.List.On(router.Topic), topic.ofCluster, waiting),
		{Code: protocol.GetSystemTopicListFromNS, Name: "GET_SYSTEM_TOPIC_LIST_FROM_NS", Access: router.List.On(router.Topic), Handle: topic.system},
		{Code: protocol.GetClosedRoutes, Name: "GET_CLOSED_ROUTES", Access: router.Get.On(router.Cluster), Handle: topic.closed},
		{Code: protocol.GetUnitTopicList, Name: "GET_UNIT_TOPIC_LIST", Access: router.List.On(router.Topic), Handle: topic.unit},
		{Code: protocol.GetHasUnitSubTopicList, Name: "GET_HAS_UNIT_SUB_TOPIC_LIST", Access: router.List.On(router.Topic), Handle: topic.unitSub},
		{Code: protocol.GetHasUnitSubUnUnitTopicList, Name: "GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST", Access: router.List.On(router.Topic), Handle: topic.unitSubOnly},

		{Code: protocol.UpdateNameServerConfig, Name: "UPDATE_NAMESRV_CONFIG", Access: router.Update.On(router.Cluster), Handle: settings.update, Pool: disk},
		{Code: protocol.GetNameServerConfig, Name: "GET_NAMESRV_CONFIG", Access: router.Get.On(router.Cluster), Handle: settings.get},
		{Code: protocol.BackupNameServer, Name: "BACKUP_NAMESRV", Access: router.Get.On(router.Cluster), Handle: s.backup, Pool: disk},
	}, disk)
}

// orderRights returns the rights of a request about a key-value setting. The order of a topic's queues belongs to the topic.
func orderRights(onTopic auth.Actions) router.Rights {
	return router.Rights{
		Note: "for " + protocol.NamespaceOrderTopics + ", " + strings.Join(onTopic.Names(), " or ") + " on the topic",
		Find: func(k *auth.Check, onCluster auth.Actions, req *remoting.Command) {
			if req.Fields.Text("namespace") == protocol.NamespaceOrderTopics {
				router.NeedFields(k, onTopic, auth.Topic, req, "key")
			} else {
				k.Need(onCluster, auth.Cluster, nil)
			}
		},
	}
}

// addRoutes returns the routes of the name server and of another role. A request that both handle goes to both, and the other
// role answers.
func addRoutes(own, other []router.Route) []router.Route {
	for _, r := range other {
		i := slices.IndexFunc(own, func(o router.Route) bool { return o.Code == r.Code })
		if i < 0 {
			own = append(own, r)
			continue
		}
		if own[i].Access != r.Access {
			panic("nameserver: two roles declare different access for " + r.Name)
		}
		first, second := own[i].Handle, r.Handle
		own[i].Handle = func(x *remoting.Exchange) (*remoting.Command, error) {
			if _, err := first(x); err != nil {
				return nil, err
			}
			return second(x)
		}
	}
	return own
}

// Routes returns the routes of the port, for the documentation.
func (s *Server) Routes() []router.Route { return s.router.Routes() }
