// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// grpcload loads any server that speaks RocketMQ's gRPC protocol, in plain text and with the calls that the official
// clients make: one message in a send, up to 32 in a receive, one in an ack.
//
//	grpcload send    -addr HOST:PORT -topic T -conns C -depth D -size B -secs S [-messages M] [-pid P,P]
//	grpcload receive -addr HOST:PORT -topic T -group G -conns C -depth D -size B -secs S [-n N] [-push] [-pid P,P]
//	grpcload null    -addr HOST:PORT -size B -secs S    a server that only answers: the ceiling of grpc-go on this machine
//
// The topic must exist (goddard topic create). receive wants a backlog, and counts a message when its ack is answered; its
// latency runs from the start of the receive call to that answer. "bad" counts failed calls, "wrong" messages that came
// twice or with another size. "total" includes what was still under way when the measurement ended.
package main

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

var (
	addr      = flag.String("addr", "127.0.0.1:8081", "gRPC endpoint, as IPv4 address and port")
	topic     = flag.String("topic", "BenchTopic", "topic")
	group     = flag.String("group", "BenchGroup", "consumer group")
	conns     = flag.Int("conns", 4, "connections, each a client of its own")
	depth     = flag.Int("depth", 1, "sends or receives in flight per connection; the acks of one receive run side by side")
	size      = flag.Int("size", 1024, "body bytes")
	secs      = flag.Float64("secs", 10, "seconds")
	limit     = flag.Int64("n", 0, "end early after so many messages (0: never)")
	perSend   = flag.Int("messages", 1, "messages per send; the figures count such a send as one message")
	batch     = flag.Int("max", 32, "messages per receive")
	invisible = flag.Duration("invisible", time.Hour, "invisible time of received messages")
	push      = flag.Bool("push", false, "receive as a push consumer, whose messages the server keeps invisible")
	language  = flag.String("language", "GO", "language that the client claims, such as JAVA")
	pids      = flag.String("pid", "", "pids of the server, comma separated, for their CPU and memory")
	key       = flag.String("key", "", "USER:SECRET with which calls are signed")
)

const (
	pollTime    = 5 * time.Second
	callTimeout = 10 * time.Second
)

func main() {
	log.SetFlags(0)
	modes := map[string]func(){"send": send, "receive": receive, "null": null}
	if len(os.Args) < 2 || modes[os.Args[1]] == nil {
		log.Fatal("usage: grpcload send|receive|null [flags]")
	}
	_ = flag.CommandLine.Parse(os.Args[2:]) // It exits after an error.
	modes[os.Args[1]]()
}

func duration() time.Duration { return time.Duration(*secs * float64(time.Second)) }

func must(what string, err error) {
	if err != nil {
		log.Fatalf("%s: %v", what, err)
	}
}

// failure returns the error of a call, or that in its status.
func failure(r interface{ GetStatus() *pb.Status }, err error) error {
	if s := r.GetStatus(); err == nil && s.GetCode() != pb.Code_OK {
		return fmt.Errorf("%v %s", s.GetCode(), s.GetMessage())
	}
	return err
}

// client is a connection that has its route and has sent its settings.
type client struct {
	pb.MessagingServiceClient
	ctx    context.Context
	queues []*pb.MessageQueue
	turn   atomic.Uint32
}

func (c *client) nextQueue() *pb.MessageQueue { return c.queues[c.turn.Add(1)%uint32(len(c.queues))] }

// signed returns a context with the signature of -key, which covers only a time.
func signed() context.Context {
	user, secret, ok := strings.Cut(*key, ":")
	if !ok {
		return context.Background()
	}
	now, mac := time.Now().UTC().Format("20060102T150405Z"), hmac.New(sha1.New, []byte(secret))
	mac.Write([]byte(now))
	return metadata.AppendToOutgoingContext(context.Background(), "x-mq-date-time", now,
		"authorization", fmt.Sprintf("MQv2-HMAC-SHA1 Credential=%s, SignedHeaders=x-mq-date-time, Signature=%X", user, mac.Sum(nil)))
}

func connect(settings *pb.Settings) []*client {
	at, err := netip.ParseAddrPort(*addr)
	must("-addr", err)
	settings.AccessPoint = &pb.Endpoints{Scheme: pb.AddressScheme_IPv4, Addresses: []*pb.Address{{Host: at.Addr().String(), Port: int32(at.Port())}}}
	settings.RequestTimeout = durationpb.New(3 * time.Second)
	settings.UserAgent = &pb.UA{Language: pb.Language_GOLANG, Version: "5.1.4", Hostname: "grpcload"}
	defer time.AfterFunc(30*time.Second, func() { log.Fatal("no route or settings within 30 s") }).Stop()
	clients := make([]*client, *conns)
	for i := range clients {
		conn, err := grpc.NewClient("passthrough:///"+*addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
		must("connect", err)
		c := &client{MessagingServiceClient: pb.NewMessagingServiceClient(conn)}
		c.ctx = metadata.AppendToOutgoingContext(signed(), "x-mq-client-id", fmt.Sprintf("grpcload@%d@%d", os.Getpid(), i),
			"x-mq-language", *language, "x-mq-protocol", "v2", "x-mq-client-version", "5.1.4")
		route, err := c.QueryRoute(c.ctx, &pb.QueryRouteRequest{Topic: &pb.Resource{Name: *topic}, Endpoints: settings.AccessPoint})
		must("route", failure(route, err))
		if c.queues = route.MessageQueues; len(c.queues) == 0 {
			log.Fatal("route: no queues")
		}
		stream, err := c.Telemetry(c.ctx)
		must("telemetry", err)
		must("settings", stream.Send(&pb.TelemetryCommand{Command: &pb.TelemetryCommand_Settings{Settings: settings}}))
		must("settings", failure(stream.Recv()))
		go func() {
			for range time.Tick(10 * time.Second) {
				beat := &pb.HeartbeatRequest{
					Group:      settings.GetSubscription().GetGroup(),
					ClientType: settings.GetClientType(),
				}
				_, _ = c.Heartbeat(c.ctx, beat) // The next tick tries again.
			}
		}()
		clients[i] = c
	}
	return clients
}

var (
	idPrefix = rand.Uint64()
	idCount  atomic.Uint64
)

func newBody() []byte {
	body := make([]byte, *size)
	for i := range body {
		body[i] = byte('a' + i*7%26)
	}
	return body
}

func newMessage(q *pb.MessageQueue, body []byte) *pb.Message {
	return &pb.Message{Topic: q.GetTopic(), Body: body, UserProperties: map[string]string{"prop0": "value-0"},
		SystemProperties: &pb.SystemProperties{MessageId: fmt.Sprintf("01%016X%016X", idPrefix, idCount.Add(1)), Tag: proto.String("TagA"),
			Keys: []string{"key-123456"}, MessageType: pb.MessageType_NORMAL, BodyEncoding: pb.Encoding_IDENTITY,
			BornHost: "grpcload", BornTimestamp: timestamppb.Now(), QueueId: q.GetId()}}
}

func send() {
	clients := connect(&pb.Settings{ClientType: pb.ClientType_PRODUCER.Enum(),
		PubSub: &pb.Settings_Publishing{Publishing: &pb.Publishing{Topics: []*pb.Resource{{Name: *topic}}}}})
	body := newBody()
	measure("send", clients, func(ctx context.Context, c *client, t *tally) {
		request := new(pb.SendMessageRequest)
		for range *perSend {
			request.Messages = append(request.Messages, newMessage(c.nextQueue(), body))
		}
		start := time.Now()
		t.add(start, failure(c.SendMessage(ctx, request)))
	})
}

func receive() {
	g, all := &pb.Resource{Name: *group}, &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"}
	kind := pb.ClientType_SIMPLE_CONSUMER
	if *push {
		kind = pb.ClientType_PUSH_CONSUMER
	}
	clients := connect(&pb.Settings{ClientType: kind.Enum(),
		PubSub: &pb.Settings_Subscription{Subscription: &pb.Subscription{Group: g, LongPollingTimeout: durationpb.New(pollTime),
			Subscriptions: []*pb.SubscriptionEntry{{Topic: &pb.Resource{Name: *topic}, Expression: all}}}}})
	var seen sync.Map
	measure("receive", clients, func(ctx context.Context, c *client, t *tally) {
		start := time.Now()
		messages, err := c.receive(ctx, &pb.ReceiveMessageRequest{Group: g, MessageQueue: c.nextQueue(), FilterExpression: all,
			AutoRenew: *push, BatchSize: int32(*batch), InvisibleDuration: durationpb.New(*invisible), LongPollingTimeout: durationpb.New(pollTime)})
		if err != nil {
			t.add(start, err)
		}
		var acks sync.WaitGroup
		for _, m := range messages {
			p := m.GetSystemProperties()
			if _, again := seen.LoadOrStore(p.GetMessageId(), true); again || len(m.Body) != *size {
				t.wrong.Add(1)
			}
			acks.Go(func() {
				t.add(start, failure(c.AckMessage(ctx, &pb.AckMessageRequest{Group: g, Topic: m.Topic,
					Entries: []*pb.AckMessageEntry{{MessageId: p.GetMessageId(), ReceiptHandle: p.GetReceiptHandle()}}})))
			})
		}
		acks.Wait()
	})
}

func (c *client) receive(ctx context.Context, request *pb.ReceiveMessageRequest) (messages []*pb.Message, err error) {
	stream, err := c.ReceiveMessage(ctx, request)
	for err == nil {
		var r *pb.ReceiveMessageResponse
		r, err = stream.Recv()
		if m := r.GetMessage(); m != nil {
			messages = append(messages, m)
		} else if s := r.GetStatus(); s != nil && s.Code != pb.Code_MESSAGE_NOT_FOUND {
			err = failure(r, nil)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return messages, err
}
