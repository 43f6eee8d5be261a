// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package proxy_test

import (
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/metadata"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func withNamespaces(c *broker.Config) { c.Topics.Namespaces = true }

// connectIn returns a client that names a namespace in the header of its calls.
func (r *rig) connectIn(namespace string) *client {
	c := r.connect()
	c.ctx = metadata.AppendToOutgoingContext(c.ctx, "x-mq-namespace", namespace)
	return c
}

func wantResource(t *testing.T, got *pb.Resource, namespace, name string) {
	t.Helper()
	if got.GetResourceNamespace() != namespace || got.GetName() != name {
		t.Errorf("resource %v, want %s in %q", got, name, namespace)
	}
}

func TestNamespacesAreKeptApart(t *testing.T) {
	t.Parallel()
	bothWays(t, options{broker: withNamespaces}, func(t *testing.T, r *rig) {
		r.topic("test%T", 1, "")
		r.topic("prod%T", 1, "")
		test, prod, plain := r.connectIn("test"), r.connectIn("prod"), r.connectIn("")
		wantResource(t, test.route("T").MessageQueues[0].Topic, "test", "T")
		wantResource(t, test.route("test%T").MessageQueues[0].Topic, "test", "test%T")
		expect(t, pb.Code_TOPIC_NOT_FOUND, plain.route("T"))
		expect(t, pb.Code_TOPIC_NOT_FOUND, test.route("prod%T"))

		test.begin("T")
		prod.begin("T")
		test.send(newMessage("T", "for test"))
		onlyInResource := newMessage("T", "for prod")
		onlyInResource.Topic.ResourceNamespace = "prod"
		expect(t, pb.Code_BAD_REQUEST, test.trySend(onlyInResource))
		plain.send(onlyInResource)
		ofTest, ofProd := test.take(1, receiveOf("T", time.Hour))[0], prod.take(1, receiveOf("T", time.Hour))[0]
		if string(ofTest.Body) != "for test" || string(ofProd.Body) != "for prod" {
			t.Errorf("test got %q, and prod got %q", ofTest.Body, ofProd.Body)
		}
		wantResource(t, ofTest.Topic, "test", "T")
		expect(t, pb.Code_OK, test.ack("T", handleOf(ofTest)))

		forward := &pb.ForwardMessageToDeadLetterQueueRequest{Topic: named("T"), Group: named("G"), ReceiptHandle: handleOf(ofProd)}
		expect(t, pb.Code_INVALID_RECEIPT_HANDLE, answered(test.ForwardMessageToDeadLetterQueue(test.ctx, forward)))
		expect(t, pb.Code_OK, answered(prod.ForwardMessageToDeadLetterQueue(prod.ctx, forward)))
		testrun.Eventually(t, "the dead-letter topic has a route", func() bool { return prod.route("%DLQ%G").Status.Code == pb.Code_OK })
		wantResource(t, prod.stored("%DLQ%G", 1)[0].Topic, "prod", "%DLQ%G")

		expect(t, pb.Code_BAD_REQUEST, r.connectIn("a%b").route("T"))
		expect(t, pb.Code_ILLEGAL_TOPIC, test.route(strings.Repeat("T", 125)))
	})
}

func TestTransactionCheckHasShortNames(t *testing.T) {
	t.Parallel()
	soon := func(c *broker.Config) {
		withNamespaces(c)
		c.Transactions.Timeout = 0
		c.Transactions.CheckInterval = 100 * time.Millisecond
		c.Transactions.CheckMax = 10_000
	}
	r := start(t, options{broker: soon})
	r.topic("test%T", 1, "")
	r.topic("prod%T", 1, "")
	c := r.connectIn("test")
	stream, settings := c.settings(producerOf("T"))
	wantResource(t, settings.GetPublishing().Topics[0], "test", "T")
	c.send(newMessage("T", "m", half))
	command, err := stream.Recv()
	must(t, err)
	check := command.GetRecoverOrphanedTransactionCommand()
	wantResource(t, check.GetMessage().GetTopic(), "test", "T")
	r.connectIn("prod").end("T", check.TransactionId, pb.TransactionResolution_COMMIT, pb.Code_INVALID_TRANSACTION_ID)
	c.end("T", check.TransactionId, pb.TransactionResolution_COMMIT, pb.Code_OK)
	c.stored("T", 1)
}

func TestTopicHasOneNamespaceWithoutTheSetting(t *testing.T) {
	t.Parallel()
	bothWays(t, options{}, func(t *testing.T, r *rig) {
		r.topic("T", 1, "")
		r.connectIn("test").send(newMessage("T", "m"))
		other := r.connectIn("prod")
		expect(t, pb.Code_FORBIDDEN, other.trySend(newMessage("T", "mixed")))
		expect(t, pb.Code_FORBIDDEN, other.receive(receiveOf("T", time.Hour)))
		expect(t, pb.Code_FORBIDDEN, other.pull("T", 0))
		r.connectIn("test").stored("T", 1)
		r.connect().stored("T", 1)
		if !strings.Contains(r.log.String(), "enableNamespaces=true") {
			t.Error("there is no warning")
		}
	})
}

func TestServerTracesGoToTheNamespace(t *testing.T) {
	t.Parallel()
	r := start(t, options{broker: withNamespaces})
	r.topic("test%T", 1, "")
	r.askAll(protocol.UpdateAndCreateTopic, protocol.CreateTopicHeader{
		Topic: "test%T", ReadQueueNums: 1, WriteQueueNums: 1, Perm: protocol.PermReadWrite,
		TopicFilterType: "SINGLE_TAG", Attributes: "+trace=true",
	}, nil)
	c := r.connectIn("test")
	c.begin("T")
	c.send(newMessage("T", "m"))
	c.take(1, receiveOf("T", time.Hour))
	testrun.Eventually(t, "the namespace has a trace topic", func() bool { return c.route(protocol.TopicTrace).Status.Code == pb.Code_OK })
	c.stored(protocol.TopicTrace, 1)
	shared := &remoting.Command{Code: protocol.GetTopicConfig, Header: header.Of(protocol.TopicHeader{Topic: protocol.TopicTrace})}
	resp, err := r.wire.Call(t.Context(), r.brokers[0], shared)
	must(t, err)
	if resp.Code == protocol.Success {
		t.Error("the shared trace topic was created")
	}
}

// refusingBroker is a broker at which the endpoint has no right.
type refusingBroker struct{}

func (refusingBroker) ServeCommand(x *remoting.Exchange) {
	x.ReplyTo().Send(&remoting.Command{Code: protocol.NoPermission, Remark: "no right"})
}

// addRefusingBroker registers a refusingBroker without topics. The endpoint asks it first, because of its name.
func (r *rig) addRefusingBroker() {
	listener := testport.Listen(r.t)
	server := remoting.NewServer(refusingBroker{}, remoting.DefaultConfig())
	go func() { _ = server.Serve(listener) }()
	r.t.Cleanup(func() { _ = server.Close() })
	topics := protocol.TopicConfigWrapper{TopicConfigTable: map[string]*protocol.TopicConfig{}}
	body := javajson.Marshal(&protocol.RegisterBrokerBody{Topics: topics}, javajson.Bare)
	fields := &protocol.RegisterBrokerRequest{BrokerName: "a", BrokerAddr: listener.Addr().String(), ClusterName: "c"}
	if resp := r.ask(r.cluster.NameServerText(), protocol.RegisterBroker, fields, body); resp.Code != protocol.Success {
		r.t.Fatalf("register: %s", resp.Remark)
	}
}

func TestEndpointThatMayNotReadTheSetting(t *testing.T) {
	t.Parallel()
	for enabled, queues := range map[bool]int{false: 1, true: 2} {
		r := start(t, options{brokers: 1, broker: func(c *broker.Config) { c.Topics.Namespaces = enabled }})
		r.topic("T", 1, "")
		r.topic("test%T", 2, "")
		r.addRefusingBroker()
		if route := r.connectIn("test").route("T"); len(route.MessageQueues) != queues {
			t.Errorf("enableNamespaces=%v: want %d queues in %v", enabled, queues, route)
		}
	}
}

// A client replaces its receipt handle with the one in the response, also after an error.
func TestRefusedNamespaceKeepsTheReceiptHandle(t *testing.T) {
	t.Parallel()
	c := start(t, options{broker: withNamespaces}).connectIn("a%b")
	change := &pb.ChangeInvisibleDurationRequest{Topic: named("T"), Group: named("G"), ReceiptHandle: "handle"}
	resp, err := c.ChangeInvisibleDuration(c.ctx, change)
	must(t, err)
	expect(t, pb.Code_BAD_REQUEST, resp)
	if resp.ReceiptHandle != change.ReceiptHandle {
		t.Errorf("receipt handle %q", resp.ReceiptHandle)
	}
}

func TestRetriesOfAnotherNamespaceAreHidden(t *testing.T) {
	t.Parallel()
	bothWays(t, options{broker: withNamespaces}, func(t *testing.T, r *rig) {
		r.topic("test%T", 1, "")
		r.askAll(protocol.LimitNamespace, protocol.LimitNamespaceHeader{Namespace: "*", Topics: new(int64(1))}, nil)
		expect(t, pb.Code_TOPIC_NOT_FOUND, r.connectIn("test").trySend(newMessage("more", "m")))
		c := r.connect()
		c.begin("test%T")
		c.send(newMessage("test%T", "m"))
		c.take(1, receiveOf("test%T", time.Millisecond))
		c.take(1, receiveOf("test%T", time.Hour))
		other := r.connectIn("G_test")
		testrun.Eventually(t, "the retry topic has a route", func() bool { return other.route("%RETRY%T").Status.Code == pb.Code_OK })
		expect(t, pb.Code_TOPIC_NOT_FOUND, other.receive(receiveOf("%RETRY%T", time.Hour)))
		expect(t, pb.Code_TOPIC_NOT_FOUND, other.pull("%RETRY%T", 0))
	})
}

// The group G has no namespace, and its retry topic %RETRY%G_test%T looks like one of the namespace G_test.
func TestDeadLetterOfARetryWithFullNames(t *testing.T) {
	t.Parallel()
	r := start(t, options{broker: withNamespaces})
	r.topic("test%T", 1, "")
	c := r.connect()
	c.begin("test%T")
	c.send(newMessage("test%T", "m"))
	c.take(1, receiveOf("test%T", time.Millisecond))
	retry := c.take(1, receiveOf("test%T", time.Hour))[0]
	forward := &pb.ForwardMessageToDeadLetterQueueRequest{Topic: named("test%T"), Group: named("G")}
	forward.ReceiptHandle = handleOf(retry)
	expect(t, pb.Code_OK, answered(c.ForwardMessageToDeadLetterQueue(c.ctx, forward)))
}

func TestBrokersThatDisagreeAboutNamespaces(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, options{brokers: 2})
		r.topic("T", 1, "")
		r.topic("test%T", 2, "")
		setAtSecond := func(value string) {
			req := &remoting.Command{Code: protocol.UpdateBrokerConfig, Body: []byte("enableNamespaces=" + value)}
			_, err := r.wire.Call(t.Context(), r.brokers[1], req)
			must(t, err)
		}
		codeAtFirst := func(name string) int32 {
			req := &remoting.Command{Code: protocol.GetTopicConfig}
			req.Fields.Add("topic", "T")
			req.Fields.Add("ns", name)
			resp, err := r.wire.Call(t.Context(), r.brokers[0], req)
			must(t, err)
			return resp.Code
		}
		setAtSecond("true")
		time.Sleep(time.Minute) // the first broker registers again
		if route := r.connectIn("test").route("T"); len(route.MessageQueues) != 4 {
			t.Errorf("the route is not that of the namespace: %v", route)
		}
		if codeAtFirst("test") != protocol.ServiceNotAvailable || codeAtFirst("") != protocol.Success {
			t.Error("the broker without the setting does not refuse exactly the client with a namespace")
		}
		setAtSecond("false")
		time.Sleep(2 * time.Second)
		codeAtFirst("test") // a refusal makes the broker ask the name server again
		time.Sleep(time.Second)
		if code := codeAtFirst("test"); code != protocol.Success {
			t.Errorf("after the brokers agree again: %s", protocol.ResponseName(code))
		}
	})
}
