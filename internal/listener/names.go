// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// nameServerCodes returns the requests that go to the name server of this process or, if that is nil, to another one.
func nameServerCodes(local NameServer) map[int32]bool {
	codes := map[int32]bool{}
	if local != nil {
		for _, r := range local.Routes() {
			codes[r.Code] = true
		}
		return codes
	}
	for _, code := range []int32{
		protocol.PutKVConfig, protocol.GetKVConfig, protocol.DeleteKVConfig, protocol.GetKVListByNamespace, protocol.GetRouteInfoByTopic,
		protocol.GetBrokerClusterInfo, protocol.WipeWritePermOfBroker, protocol.AddWritePermOfBroker, protocol.RegisterTopicInNameServer,
		protocol.DeleteTopicInNameServer, protocol.GetAllTopicListFromNameServer, protocol.GetTopicsByCluster, protocol.GetSystemTopicListFromNS,
		protocol.GetUnitTopicList, protocol.GetHasUnitSubTopicList, protocol.GetHasUnitSubUnUnitTopicList, protocol.UpdateNameServerConfig,
		protocol.GetNameServerConfig, protocol.BackupNameServer, protocol.GetBrokerMemberGroup, protocol.GetRedirect, protocol.ReadAuditLog,
		protocol.ControllerGetMetadataInfo, protocol.ControllerGetSyncStateData, protocol.ControllerGetPlacement, protocol.ControllerGetClusterState,
		protocol.ForgetBrokerGroup, protocol.GetClosedRoutes,
	} {
		codes[code] = true
	}
	return codes
}

// askNameServer passes a request to the name server, and replaces the addresses in the response.
func (s *session) askNameServer(x *remoting.Exchange) {
	req, reply, local := &x.Request, x.ReplyTo(), s.server.nameServer
	code, dialect := req.Code, javajson.Bare
	if code == protocol.GetRouteInfoByTopic && (req.Version >= protocol.V4_9_4 || req.Fields.Text("acceptStandardJsonOnly") == "true") {
		dialect = javajson.Standard
	}
	// After the cut-over to a mirror, routes name brokers to which this listener does not lead.
	keep := req.Flag&protocol.FlagInnerAddresses != 0 || local != nil && local.Redirects(code)
	s.noteLookup(req)
	isFuture := s.server.asksFutureRoute(req)
	asked := diverted(x, func(resp *remoting.Command) {
		own := *resp
		own.Fields = slices.Clip(own.Fields)
		own.Fields.Add(protocol.ListenerField, s.listener.cfg.Name)
		if own.Code == protocol.Success && !keep {
			var err error
			if own.Body, err = s.advertiseIn(code, own.Body, dialect, isFuture); err != nil {
				own = *router.RefusalOf(fmt.Errorf("read the response of the name server: %w", err))
			}
		}
		reply.Send(&own)
	})
	if !keep {
		asked.Request.Flag |= protocol.FlagInnerAddresses // for the directory
	}
	if local != nil {
		local.ServeCommand(asked)
	} else {
		s.link(nameServerLink).serve(asked)
	}
}

// advertiseIn returns the body of the response to a request with the advertised addresses. For isFuture, see
// trimFutureRoute.
func (s *session) advertiseIn(code int32, body []byte, dialect javajson.Dialect, isFuture bool) ([]byte, error) {
	switch code {
	case protocol.GetRouteInfoByTopic:
		return rewrite(body, dialect, func(data *protocol.TopicRouteData) {
			if isFuture {
				s.trimFutureRoute(data)
			}
			clear(data.FilterServerTable) // its keys are addresses of brokers
			for i := range data.BrokerDatas {
				s.advertise(&data.BrokerDatas[i])
			}
		})
	case protocol.GetBrokerClusterInfo:
		return rewrite(body, dialect, func(info *protocol.ClusterInfo) {
			for _, b := range info.BrokerAddrTable {
				s.advertise(b)
			}
		})
	case protocol.GetSystemTopicListFromNS:
		return rewrite(body, dialect, func(list *protocol.TopicList) {
			if groups := s.server.directory.now.Load().groups; list.BrokerAddr != "" && len(groups) > 0 {
				list.BrokerAddr = s.addressOf(groups[0])
			}
		})
	}
	return body, nil
}

func rewrite[T any](body []byte, dialect javajson.Dialect, change func(*T)) ([]byte, error) {
	decoded := new(T)
	if err := javajson.Unmarshal(body, decoded); err != nil {
		return nil, err
	}
	change(decoded)
	return javajson.Marshal(decoded, dialect), nil
}

// advertise leaves one address in b, because the name in a request cannot select a replica.
func (s *session) advertise(b *protocol.BrokerData) {
	if b != nil && len(b.BrokerAddrs) > 0 {
		g := s.server.directory.learn(b)
		b.BrokerAddrs = map[int64]string{slices.Min(slices.Collect(maps.Keys(b.BrokerAddrs))): s.addressOf(g)}
	}
}

func (s *session) addressOf(g *group) string {
	return s.listener.address(s.listener.slotOf(g), s.conn.LocalAddr())
}
