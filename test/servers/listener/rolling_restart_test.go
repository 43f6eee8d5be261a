// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

// Planned stops, with and without a listener.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// flow sends numbered messages, and records when they are delivered.
type flow struct {
	name string
	t    *testing.T

	mu      sync.Mutex
	waiting map[string]time.Time // when the send of each undelivered message has begun
	sent    int
}

// startFlow sends a message every 50 ms until ctx ends. Every send must succeed.
func startFlow(ctx context.Context, t *testing.T, name string, send func(body string) error) *flow {
	f := &flow{name: name, t: t, waiting: map[string]time.Time{}}
	go func() {
		for n := 0; sleep.For(ctx, 50*time.Millisecond); n++ {
			f.mu.Lock()
			f.waiting[strconv.Itoa(n)] = time.Now()
			f.sent++
			f.mu.Unlock()
			if err := send(strconv.Itoa(n)); err != nil {
				t.Errorf("%s: send %d at %s: %v", name, n, time.Now().Format(time.StampMilli), err)
			}
		}
	}()
	return f
}

func (f *flow) delivered(body string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if sent, ok := f.waiting[body]; ok && time.Since(sent) > maxDelay {
		f.t.Errorf("%s: message %s of %s is delivered after %s", f.name, body, sent.Format(time.StampMilli),
			time.Since(sent))
	}
	delete(f.waiting, body)
}

func (f *flow) checkComplete() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.waiting) > 0 || f.sent < 100 {
		f.t.Errorf("%s: %d of %d messages are not delivered", f.name, len(f.waiting), f.sent)
	}
}

// sdkFlows starts ordered messages and request-reply calls with the Go SDK.
func (r *restartable) sdkFlows(ctx context.Context, cluster client.Option) []*flow {
	t := r.t
	options := client.Options(cluster, client.Dialer(r.dialBalanced),
		client.ClientIP(clientHost), client.Logger(slog.New(slog.DiscardHandler)))
	p, err := client.NewProducer(options)
	check(t, err)
	t.Cleanup(func() { _ = p.Close() })
	var ordered atomic.Pointer[flow]
	consume := func(topic string, handle client.Handler, more ...client.ConsumerOption) {
		more = append(more, options, client.StartAt(client.Beginning()), client.Subscribe(topic, client.Tags("*"), handle))
		c, err := client.NewConsumer(topic, more...)
		check(t, err)
		check(t, c.Start(t.Context()))
		t.Cleanup(func() { _ = c.Close() })
	}
	consume("ordered", func(_ context.Context, m *client.Received) error {
		ordered.Load().delivered(string(m.Body))
		return nil
	}, client.Orderly(time.Second))
	consume("requests", func(ctx context.Context, m *client.Received) error {
		err := p.Reply(ctx, m, m.Body)
		if err != nil {
			t.Logf("the reply to request %s has failed at %s: %v", m.Body, time.Now().Format(time.StampMilli), err)
		}
		return err
	})
	time.Sleep(3 * time.Second)
	ordered.Store(startFlow(ctx, t, "ordered with the SDK", func(body string) error {
		_, err := p.Send(t.Context(), &client.Message{Topic: "ordered", ShardingKey: body, Body: []byte(body)})
		return err
	}))
	var requests atomic.Pointer[flow]
	requests.Store(startFlow(ctx, t, "request-reply with the SDK", func(body string) error {
		ctx, cancel := context.WithTimeout(t.Context(), maxDelay)
		defer cancel()
		reply, err := p.Request(ctx, &client.Message{Topic: "requests", Body: []byte(body)})
		if err == nil {
			requests.Load().delivered(string(reply.Body))
		}
		return err
	}))
	return []*flow{ordered.Load(), requests.Load()}
}

// grpcFlow starts a gRPC producer without retries, and a consumer. A push consumer has one receive for each broker
// group, and a simple consumer has one for all.
func (r *restartable) grpcFlow(ctx context.Context, topic string, push bool, dial dialFunc) *flow {
	t := r.t
	conn, err := grpc.NewClient("passthrough:///"+balancer, grpc.WithContextDialer(dial),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	service := pb.NewMessagingServiceClient(conn)
	calls := metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", topic)
	name := &pb.Resource{Name: topic}
	var f atomic.Pointer[flow]
	brokers := groupNames[:1]
	if push {
		brokers = groupNames
	}
	for _, broker := range brokers {
		req := &pb.ReceiveMessageRequest{
			Group:              name,
			MessageQueue:       &pb.MessageQueue{Topic: name, Broker: &pb.Broker{Name: broker}},
			BatchSize:          32,
			AutoRenew:          push,
			InvisibleDuration:  durationpb.New(time.Minute),
			LongPollingTimeout: durationpb.New(20 * time.Second),
		}
		go func() {
			for sleep.For(calls, time.Millisecond) {
				for _, m := range receive(calls, service, req) {
					f.Load().delivered(string(m.Body))
					entries := []*pb.AckMessageEntry{{ReceiptHandle: m.SystemProperties.GetReceiptHandle()}}
					resp, err := service.AckMessage(calls, &pb.AckMessageRequest{Group: name, Topic: name, Entries: entries})
					if resp.GetStatus().GetCode() != pb.Code_OK && calls.Err() == nil {
						t.Errorf("%s: ack: %v, %v", topic, resp, err)
					}
				}
			}
		}()
	}
	time.Sleep(3 * time.Second) // a new group begins at the end of the queues
	f.Store(startFlow(ctx, t, topic, func(body string) error {
		resp, err := service.SendMessage(calls, &pb.SendMessageRequest{Messages: []*pb.Message{{
			Topic:            name,
			SystemProperties: &pb.SystemProperties{MessageId: body, MessageType: pb.MessageType_NORMAL},
			Body:             []byte(body),
		}}})
		if err == nil && resp.Status.Code != pb.Code_OK {
			return errors.New(resp.Status.Message)
		}
		return err
	}))
	return f.Load()
}

func TestClientsDoNotNoticeRollingRestart(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"through a listener", "directly"} {
		virtual.Run(t, way, func(t *testing.T) {
			var flags []string
			nameServers := []string{testsite.Host(0) + ":9876", testsite.Host(1) + ":9876", testsite.Host(2) + ":9876"}
			longestStop := 4 * time.Second
			if way != "directly" {
				flags = []string{"--listener", outside, "--set", "drainTimeSeconds=3"}
				nameServers = []string{balancer}
				longestStop += 3 * time.Second
			}
			r := startRestartable(t, flags...)
			dial := r.dialBalanced
			if way == "directly" {
				dial = r.dialAny
			}
			r.command("topic create ordered requests push simple --queues 1")
			sending, stop := context.WithCancel(t.Context())
			defer stop()
			flows := append(r.sdkFlows(sending, client.NameServers(nameServers...)),
				r.grpcFlow(sending, "push", true, dial), r.grpcFlow(sending, "simple", false, dial))
			for n := range 3 {
				if took := r.restart(n); took > longestStop {
					t.Errorf("the stop of server %d takes %s", n+1, took)
				}
			}
			stop()
			time.Sleep(maxDelay)
			for _, f := range flows {
				f.checkComplete()
			}
			for _, s := range r.Servers {
				if s.Printed("level=ERROR") || s.Printed("messages are removed from the log") {
					t.Errorf("%s has logged a fault", s.Host)
				}
			}
		})
	}
}

// The steps are those of "Move to the cluster's CA" in docs/operate/tls.md.
func TestClientsDoNotNoticeTheMoveToTheClustersCA(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		authority, template := testcert.Authority(t), new(x509.Certificate)
		for i := range 3 {
			template.IPAddresses = append(template.IPAddresses, net.ParseIP(testsite.Host(i)))
		}
		pair := authority.Sign(t, template)
		own := []string{"--set=tls.server.certPath=" + pair.CertFile, "--set=tls.server.keyPath=" + pair.KeyFile}
		keyFile := filepath.Join(t.TempDir(), "key")
		check(t, os.WriteFile(keyFile, []byte(strings.Repeat("k", 64)), 0o600))
		r := startRestartable(t, append(own, "--set=tls.server.mode=enforcing", "--cluster-key-file", keyFile)...)
		s := &keyedSite{r.site, keyFile}

		ca := s.caAt(r.running[0])
		if s.handshake(ca, testsite.Host(0)+":9876", "") == nil {
			t.Fatal("the server does not use its own certificate")
		}
		old, err := os.ReadFile(authority.CertFile)
		check(t, err)
		both := x509.NewCertPool()
		both.AppendCertsFromPEM(append(old, ca.PEM()...))
		cluster := client.Options(client.NameServers(r.NameServers()...), client.TLS(&tls.Config{RootCAs: both}))
		a, err := client.NewAdmin(cluster, client.Dialer(r.client.Dial))
		check(t, err)
		defer func() { _ = a.Close() }()
		for _, topic := range []string{"ordered", "requests"} {
			check(t, a.CreateTopic(t.Context(), topic, 1))
		}
		sending, stop := context.WithCancel(t.Context())
		defer stop()
		flows := r.sdkFlows(sending, cluster)

		for n, server := range r.running {
			server.Args = slices.DeleteFunc(slices.Clone(server.Args), func(arg string) bool { return slices.Contains(own, arg) })
			r.restart(n)
		}
		stop()
		time.Sleep(maxDelay)
		for _, f := range flows {
			f.checkComplete()
		}
		s.wantTrusted("after the move", ca, r.running, 9876, 10911, 8080, 8081)
	})
}
