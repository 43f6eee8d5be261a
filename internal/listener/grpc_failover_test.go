// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// grpcClient is a gRPC client of the topic orders.
type grpcClient struct {
	pb.MessagingServiceClient
	t   *testing.T
	ctx context.Context
}

var (
	orders      = &pb.Resource{Name: "orders"}
	ordersQueue = &pb.MessageQueue{Topic: orders, Broker: &pb.Broker{Name: "broker-a"}}
	longPoll    = durationpb.New(20 * time.Second)
)

func (s *site) connectGRPC(addr string) *grpcClient {
	conn, err := grpc.NewClient("passthrough:///"+addr,
		grpc.WithContextDialer(s.dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	ctx := metadata.AppendToOutgoingContext(s.t.Context(), "x-mq-client-id", "shop")
	return &grpcClient{pb.NewMessagingServiceClient(conn), s.t, ctx}
}

// send sends a message. A body that begins with "half" is sent in a transaction.
func (c *grpcClient) send(body string) *pb.Status {
	p := &pb.SystemProperties{MessageId: fmt.Sprintf("01%032X", len(body))}
	if strings.HasPrefix(body, "half") {
		p.MessageType = pb.MessageType_TRANSACTION
	}
	m := &pb.Message{Topic: orders, Body: []byte(body), SystemProperties: p}
	resp, err := c.SendMessage(c.ctx, &pb.SendMessageRequest{Messages: []*pb.Message{m}})
	check(c.t, err)
	return resp.Status
}

// firstMessage returns a channel that gets the first message of a response, or nil if the response has none.
func firstMessage[R interface{ GetMessage() *pb.Message }](recv func() (R, error)) <-chan *pb.Message {
	first := make(chan *pb.Message, 1)
	go func() {
		defer close(first)
		for part, err := recv(); err == nil; part, err = recv() {
			if m := part.GetMessage(); m != nil {
				first <- m
				return
			}
		}
	}()
	return first
}

func (c *grpcClient) receive(group string, push bool) <-chan *pb.Message {
	stream, err := c.ReceiveMessage(c.ctx, &pb.ReceiveMessageRequest{
		Group:              &pb.Resource{Name: group},
		MessageQueue:       ordersQueue,
		BatchSize:          1,
		AutoRenew:          push,
		InvisibleDuration:  durationpb.New(time.Hour),
		LongPollingTimeout: longPoll,
	})
	check(c.t, err)
	return firstMessage(stream.Recv)
}

func (c *grpcClient) pull() <-chan *pb.Message {
	stream, err := c.PullMessage(c.ctx, &pb.PullMessageRequest{
		Group:              &pb.Resource{Name: "pulling"},
		MessageQueue:       ordersQueue,
		BatchSize:          1,
		LongPollingTimeout: longPoll,
	})
	check(c.t, err)
	return firstMessage(stream.Recv)
}

// A cut drops all packets, so the connections to the master neither answer nor end, as with a server that hangs.
func TestGRPCClientsOutlastAHungMaster(t *testing.T) {
	t.Parallel()
	for name, create := range map[string]string{"one broker group": " -b broker-a", "three broker groups": ""} {
		virtual.Run(t, name, func(t *testing.T) {
			s := startSite(t, 3, "--listener", outside)
			s.run("topic create orders --queues 1" + create)
			master := s.relayFor("broker-a")
			c := s.connectGRPC(balancer)
			waiting := map[string]<-chan *pb.Message{
				"a push consumer":   c.receive("pushed", true),
				"a simple consumer": c.receive("simple", false),
				"a pull consumer":   c.pull(),
			}
			w := s.connect(balancer)
			time.Sleep(6 * time.Second) // the replicas get the start offsets of the consumer groups

			t.Cleanup(s.Cut(virtual.Around(master.Host)))
			began := time.Now()
			s.await("a classic send succeeds", 15*time.Second, func() bool {
				return w.call(send("broker-a", "after")).Code == ok
			})
			classic := time.Since(began)
			for who, arrival := range waiting {
				if m := <-arrival; string(m.GetBody()) != "after" {
					t.Errorf("%s has got %v", who, m)
				}
			}
			// The endpoint needs one check of the route, and one unanswered request to the former master.
			if late := time.Since(began) - classic; late > 750*time.Millisecond {
				t.Errorf("gRPC consumers have got the message %s after a classic client could send it", late)
			}
		})
	}
}

func TestGRPCSendDoesNotWaitForAHungMaster(t *testing.T) {
	t.Parallel()
	for name, body := range map[string]string{"small": "x", "large": strings.Repeat("x", 100<<10)} {
		virtual.Run(t, name, func(t *testing.T) {
			s := startSite(t, 3, "--listener", outside)
			s.run("topic create orders --queues 1 -b broker-a")
			master := s.relayFor("broker-a")
			c := s.connectGRPC(balancer)
			if status := c.send(body); status.Code != pb.Code_OK {
				t.Fatal(status)
			}
			t.Cleanup(s.Cut(virtual.Around(master.Host)))
			began := time.Now()
			if status := c.send(body); !strings.Contains(status.Message, "may or may not be stored") {
				t.Errorf("the send to the hung master has the status %v", status)
			}
			if status := c.send(body); status.Code != pb.Code_OK {
				t.Errorf("the client's second attempt has the status %v", status)
			}
			if took := time.Since(began); took >= 3*time.Second {
				t.Errorf("both attempts have taken %s, which is more than the request timeout of clients", took)
			}
		})
	}
}

func TestGRPCMessagesHaveTheStoreHostOfTheirPort(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 1, "--listener", outside, "--set", "transactionCheckInterval=1000")
		s.run("topic create orders --queues 1")
		c := s.connectGRPC(balancer)
		stream, err := c.Telemetry(c.ctx)
		check(t, err)
		check(t, stream.Send(&pb.TelemetryCommand{Command: &pb.TelemetryCommand_Settings{Settings: &pb.Settings{
			ClientType: pb.ClientType_PRODUCER.Enum(),
			PubSub:     &pb.Settings_Publishing{Publishing: &pb.Publishing{Topics: []*pb.Resource{orders}}},
		}}}))
		arrivals := map[string]<-chan *pb.Message{
			"a receive": c.receive("billing", false),
			"a pull":    c.pull(),
			"a transaction check": firstMessage(func() (*pb.RecoverOrphanedTransactionCommand, error) {
				command, err := stream.Recv()
				return command.GetRecoverOrphanedTransactionCommand(), err
			}),
		}
		time.Sleep(time.Second)
		c.send("normal")
		c.send("half")
		for what, arrival := range arrivals {
			if got := (<-arrival).GetSystemProperties().GetStoreHost(); got != balancer {
				t.Errorf("%s has the store host %q, want %s", what, got, balancer)
			}
		}
		direct := <-s.connectGRPC("10.8.0.1:9876").pull()
		if got := direct.GetSystemProperties().GetStoreHost(); got != "10.7.0.1:10911" {
			t.Errorf("a pull at the name server's port has the store host %q", got)
		}
	})
}
