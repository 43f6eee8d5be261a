// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ofOthers is the topic and the group that the users of the tests have no rights to.
var ofOthers = named{"salaries", "payroll"}

// possibleCodes returns the codes that could have a route.
var possibleCodes = sync.OnceValue(func() (all []int32) {
	for code := int32(0); code < 1_000_000; code++ {
		if code < 4096 || (code/1000 == 200 || code/1000 == 900) || protocol.CodeName(code) != strconv.Itoa(int(code)) {
			all = append(all, code)
		}
	}
	return all
})

// routesAt returns the codes that a port serves.
func routesAt(t *testing.T, addr string) (routes []int32) {
	c := dialAs(t, addr, signing.Credentials{})
	for _, code := range possibleCodes() {
		if c.call(&remoting.Command{Code: code}).Code != protocol.RequestCodeNotSupported {
			routes = append(routes, code)
		}
	}
	return routes
}

// The requests that are admitted for a user with rights to other names than those in the request.
var (
	needNoRight = []int32{protocol.CheckClientConfig, protocol.GetRouteInfoByTopic, protocol.GetBrokerClusterInfo, protocol.QueryAllTopics,
		protocol.FindCopies, protocol.EndLongPolls, protocol.GetFindings, protocol.GetCA}
	onlyOnGroup = []int32{
		protocol.UnregisterClient, protocol.GetConsumerListByGroup, protocol.UpdateAndCreateSubscriptionGroup, protocol.UpdateAndCreateSubscriptionGroupList,
		protocol.DeleteSubscriptionGroup, protocol.GetSubscriptionGroupConfig, protocol.GetConsumerConnectionList, protocol.GetConsumerRunningInfo,
		protocol.QueryTopicsByConsumer, protocol.GetLiteClientInfo, protocol.GetLiteGroupInfo, protocol.TriggerLiteDispatch, protocol.CheckConsumerGroups,
		protocol.PauseMember, protocol.DeleteSubscriptionGroupList, protocol.GetGroupHistory, protocol.BeginReplay,
	}
	byOffset = []int32{protocol.ViewMessageByID, protocol.ConsumerSendMsgBack, protocol.EndTransaction, protocol.ConsumeMessageDirectly, protocol.ResumeCheckHalfMessage}
	byBody   = []int32{
		protocol.HeartBeat, protocol.LockBatchMQ, protocol.UnlockBatchMQ, protocol.BatchAckMessage, protocol.LiteSubscriptionCtl, protocol.QueryAssignment,
		protocol.SetMessageRequestMode, protocol.UpdateAndCreateTopicList, protocol.UpdateAndCreateSubscriptionGroup, protocol.UpdateAndCreateSubscriptionGroupList,
		protocol.DeleteTopicInBrokerList, protocol.DeleteSubscriptionGroupList,
	}
)

// sweep tries all requests at the ports of a server. nobody has no rights; other has all rights to own. id is that of a message of ofOthers.
func sweep(t *testing.T, p *process, nobody, other signing.Credentials, id string) {
	t.Helper()
	for port, least := range map[string]int{"broker": 100, "fast port": 90, "name server": 35} {
		addr := p.says[port]
		if addr == "" {
			continue // another process has the fast port
		}
		routes := routesAt(t, addr)
		if len(routes) < least {
			t.Fatalf("%s: only %d routes were found", port, len(routes))
		}
		served := func(codes ...[]int32) []int32 {
			return slices.DeleteFunc(slices.Clone(routes), func(code int32) bool { return !slices.Contains(slices.Concat(codes...), code) })
		}
		wrong := signing.Credentials{AccessKey: other.AccessKey, SecretKey: "wrong"}
		for _, row := range []struct {
			name             string
			keys             signing.Credentials
			routes           []int32
			inHeader, inBody named
			want             []int32
		}{
			{"no keys", signing.Credentials{}, routes, own, own, served([]int32{protocol.GetRouteInfoByTopic})},
			{"a wrong secret", wrong, routes, own, own, served([]int32{protocol.GetRouteInfoByTopic})},
			{"no rights", nobody, routes, own, own, served(needNoRight)},
			{"rights to another topic and group", other, routes, ofOthers, ofOthers, served(needNoRight)},
			{"the right to the group only", other, routes, named{ofOthers.topic, own.group}, named{ofOthers.topic, own.group}, served(needNoRight, onlyOnGroup)},
			{"own names with the offset of another message", other, served(byOffset), own, own, nil},
			{"own names in the header only", other, served(byBody), own, ofOthers, nil},
			{"own names in the body", other, served(byBody[:7]), ofOthers, own, served(byBody[:7])},
			{"own names", other, served([]int32{protocol.SendMessageV2, protocol.PullMessage, protocol.PopMessage, protocol.QueryMessage}), own, own,
				served([]int32{protocol.SendMessageV2, protocol.PullMessage, protocol.PopMessage, protocol.QueryMessage})},
			{"own names in a merged send", other, served([]int32{protocol.SendMessages}), own, own, served([]int32{protocol.SendMessages})},
		} {
			if got := admitted(t, addr, row.keys, row.routes, row.inHeader, row.inBody, id); !slices.Equal(got, row.want) {
				t.Errorf("%s, %s: admitted are %v, want %v", port, row.name, got, row.want)
			}
		}
	}
	sweepGRPC(t, p.says["grpc"], nobody, other, id)
}

func sweepGRPC(t *testing.T, addr string, nobody, other signing.Credentials, id string) {
	t.Helper()
	var all []string
	for i := range grpcMethods.Len() {
		all = append(all, string(grpcMethods.Get(i).Name()))
	}
	for _, row := range []struct {
		name string
		keys signing.Credentials
		named
		want []string
	}{
		{"no keys", signing.Credentials{}, own, nil},
		{"a wrong secret", signing.Credentials{AccessKey: other.AccessKey, SecretKey: "wrong"}, own, nil},
		{"no rights", nobody, own, nil},
		{"rights to another topic and group", other, ofOthers, nil},
		{"the right to the group only", other, named{ofOthers.topic, own.group}, []string{"Heartbeat", "NotifyClientTermination"}},
		{"own names", other, own, all},
	} {
		u := dialGRPC(t, addr, row.keys)
		refused := make([]bool, len(all))
		var calls sync.WaitGroup
		for i := range all { // a refused receive is answered after a pause
			req := newMessageOf(grpcMethods.Get(i).Input())
			fill(req.ProtoReflect(), row.named)
			next := u.open(grpcMethods.Get(i), req)
			calls.Go(func() {
				code, _ := next()
				refused[i] = code == pb.Code_UNAUTHORIZED
			})
		}
		calls.Wait()
		for i, name := range all {
			if refused[i] == slices.Contains(row.want, name) {
				t.Errorf("%s with %s: refused is %v", name, row.name, refused[i])
			}
		}
	}

	// Handles and transaction ids contain physical offsets, which a client can change.
	_, offset, _ := message.ParseOffsetID(id)
	topic, group := &pb.Resource{Name: own.topic}, &pb.Resource{Name: own.group}
	handle := protocol.ReceiptHandle{Broker: sweptBroker, PhysicalOffset: offset}.String()
	for name, req := range map[protoreflect.Name]proto.Message{
		"ForwardMessageToDeadLetterQueue": &pb.ForwardMessageToDeadLetterQueueRequest{Topic: topic, Group: group, ReceiptHandle: handle},
		"EndTransaction":                  &pb.EndTransactionRequest{Topic: topic, TransactionId: fmt.Sprintf("sent.0.%d.%s", offset, sweptBroker)},
	} {
		if code, err := dialGRPC(t, addr, other).open(grpcMethods.ByName(name), req)(); code != pb.Code_UNAUTHORIZED {
			t.Errorf("%s of a message of another topic: %v, %v", name, code, err)
		}
	}
}
