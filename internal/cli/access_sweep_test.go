// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const secretBody = "the salary of the boss"

// named is the topic and the group that a request names.
type named struct{ topic, group string }

var (
	ofOthers = named{"salaries", "payroll"}
	own      = named{"orders", "billing"}
)

// anyRequest returns a request that has the fields and the body of all requests. Its offsets refer to the message with an id.
func anyRequest(code int32, inHeader, inBody named, id string) *remoting.Command {
	_, offset, _ := message.ParseOffsetID(id)
	req := &remoting.Command{Code: code}
	for value, keys := range map[string]string{
		inHeader.topic:                "topic b parentTopic originTopic",
		inHeader.group:                "consumerGroup group groupName srcGroup destGroup compareGroup",
		strconv.FormatInt(offset, 10): "offset commitLogOffset",
		id:                            "msgId",
		"00":                          "queueId e queueOffset commitOffset suspendTimeoutMillis subVersion beginTimestamp f g h flag bornTimestamp delayLevel pollTime tranStateTableOffset",
		"04":                          "sysFlag",
		"01":                          "d defaultTopicQueueNums readQueueNums writeQueueNums",
		"06":                          "perm",
		"08":                          "commitOrRollback maxMsgNums maxNum",
		"9999999999999":               "endTimestamp",
		"*":                           "subscription",
		"k":                           "key a c producerGroup defaultTopic clientID clientId",
	} {
		for key := range strings.FieldsSeq(keys) {
			req.Fields.Add(key, value)
		}
	}
	req.Body = []byte(strings.NewReplacer("TOPIC", inBody.topic, "GROUP", inBody.group).Replace(`{"topic":"TOPIC","consumerGroup":"GROUP","groupName":"GROUP",` +
		`"clientID":"k","mqSet":[{"topic":"TOPIC"}],"consumerDataSet":[{"groupName":"GROUP","subscriptionDataSet":[{"topic":"TOPIC"}]}],` +
		`"acks":[{"c":"GROUP","t":"TOPIC"}],"subscriptionSet":[{"group":"GROUP","topic":"TOPIC"}],` +
		`"topicConfigList":[{"topicName":"TOPIC"}],"groupConfigList":[{"groupName":"GROUP"}]}`))
	return req
}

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

// admitted returns the codes of the requests that access control does not refuse.
func admitted(t *testing.T, addr string, keys signing.Credentials, routes []int32, inHeader, inBody named, id string) (codes []int32) {
	t.Helper()
	c := dialAs(t, addr, keys)
	for _, code := range routes {
		resp := c.call(anyRequest(code, inHeader, inBody, id))
		if bytes.Contains(resp.Body, []byte(secretBody)) {
			t.Errorf("%s returns a message of another topic to user %q", protocol.CodeName(code), keys.AccessKey)
		}
		if !refusedByGate(resp) {
			codes = append(codes, code)
		}
	}
	return codes
}

// The requests that are admitted for a user with rights to other names than those in the request.
var (
	needNoRight = []int32{protocol.CheckClientConfig, protocol.GetRouteInfoByTopic, protocol.GetBrokerClusterInfo, protocol.QueryAllTopics}
	onlyOnGroup = []int32{
		protocol.UnregisterClient, protocol.GetConsumerListByGroup, protocol.UpdateAndCreateSubscriptionGroup, protocol.UpdateAndCreateSubscriptionGroupList,
		protocol.DeleteSubscriptionGroup, protocol.GetSubscriptionGroupConfig, protocol.GetConsumerConnectionList, protocol.GetConsumerRunningInfo,
		protocol.QueryTopicsByConsumer, protocol.GetLiteClientInfo, protocol.GetLiteGroupInfo, protocol.TriggerLiteDispatch, protocol.CheckConsumerGroups,
	}
	byOffset = []int32{protocol.ViewMessageByID, protocol.ConsumerSendMsgBack, protocol.EndTransaction, protocol.ConsumeMessageDirectly, protocol.ResumeCheckHalfMessage}
	byBody   = []int32{
		protocol.HeartBeat, protocol.LockBatchMQ, protocol.UnlockBatchMQ, protocol.BatchAckMessage, protocol.LiteSubscriptionCtl, protocol.QueryAssignment,
		protocol.SetMessageRequestMode, protocol.UpdateAndCreateTopicList, protocol.UpdateAndCreateSubscriptionGroup, protocol.UpdateAndCreateSubscriptionGroupList,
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
		} {
			if got := admitted(t, addr, row.keys, row.routes, row.inHeader, row.inBody, id); !slices.Equal(got, row.want) {
				t.Errorf("%s, %s: admitted are %v, want %v", port, row.name, got, row.want)
			}
		}
	}
	sweepGRPC(t, p.says["grpc"], nobody, other, id)
}

// fill names a topic and a group in all places of a request.
func fill(m protoreflect.Message, n named) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		name, isResource := map[protoreflect.Name]string{"topic": n.topic, "topics": n.topic, "group": n.group}[f.Name()]
		if !isResource && !slices.Contains([]protoreflect.Name{"message_queue", "messages", "settings", "subscription", "subscriptions"}, f.Name()) || f.Message() == nil {
			continue
		}
		var part protoreflect.Message
		if f.IsList() {
			part = m.Mutable(f).List().AppendMutable().Message()
		} else {
			part = m.Mutable(f).Message()
		}
		if isResource {
			part.Interface().(*pb.Resource).Name = name
		} else {
			fill(part, n)
		}
	}
}

type grpcUser struct {
	t    *testing.T
	conn *grpc.ClientConn
	keys signing.Credentials
}

func dialGRPC(t *testing.T, addr string, keys signing.Credentials) grpcUser {
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return grpcUser{t, conn, keys}
}

// open sends one request of a call, and returns the function that reads the status of its next response.
func (u grpcUser) open(method protoreflect.MethodDescriptor, req proto.Message) (next func() (pb.Code, error)) {
	const now = "20240101T000000Z"
	ctx, cancel := context.WithTimeout(u.t.Context(), patience)
	u.t.Cleanup(cancel)
	ctx = metadata.AppendToOutgoingContext(ctx, "x-mq-client-id", "client of "+u.keys.AccessKey, "x-mq-date-time", now)
	if u.keys.AccessKey != "" {
		mac := hmac.New(sha1.New, []byte(u.keys.SecretKey))
		mac.Write([]byte(now))
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization",
			fmt.Sprintf("MQv2-HMAC-SHA1 Credential=%s//Rocketmq, SignedHeaders=x-mq-date-time, Signature=%X", u.keys.AccessKey, mac.Sum(nil)))
	}
	desc := &grpc.StreamDesc{ClientStreams: method.IsStreamingClient(), ServerStreams: method.IsStreamingServer()}
	stream, err := u.conn.NewStream(ctx, desc, fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name()))
	if err == nil {
		err = stream.SendMsg(req)
	}
	if err != nil && err != io.EOF {
		u.t.Fatal(err)
	}
	return func() (pb.Code, error) {
		resp := newMessageOf(method.Output())
		if err := stream.RecvMsg(resp); status.Code(err) == codes.PermissionDenied {
			return pb.Code_UNAUTHORIZED, nil
		} else if err != nil {
			return 0, err
		}
		return resp.(interface{ GetStatus() *pb.Status }).GetStatus().GetCode(), nil
	}
}

func newMessageOf(d protoreflect.MessageDescriptor) proto.Message {
	kind, _ := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	return kind.New().Interface()
}

var grpcMethods = (*pb.QueryRouteRequest)(nil).ProtoReflect().Descriptor().ParentFile().Services().Get(0).Methods()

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
