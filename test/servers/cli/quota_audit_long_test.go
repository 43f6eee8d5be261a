// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// do runs a command line as root.
func (g *certified) do(t *testing.T, line string) string {
	t.Helper()
	code, out, errOut := runProgram(t, g.root, strings.Fields(line)...)
	if code != 0 {
		t.Fatalf("%s: code %d: %s%s", line, code, out, errOut)
	}
	return out
}

// user creates a user who may send and read everything, and returns its TLS.
func (g *certified) user(t *testing.T, name string) *tls.Config {
	g.do(t, "mqadmin createUser -c DefaultCluster -u "+name+" -p secret-of-"+name)
	g.do(t, "mqadmin createAcl -c DefaultCluster -s User:"+name+" -r Topic:*,Group:* -a Pub,Sub -d Allow")
	return g.config(t, g.ca.Client(t, name))
}

func (g *certified) grpc(t *testing.T, c *tls.Config) (pb.MessagingServiceClient, func() error) {
	conn, err := grpc.NewClient("passthrough:///"+g.says["grpc"], grpc.WithTransportCredentials(credentials.NewTLS(c)), grpc.WithNoProxy())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return pb.NewMessagingServiceClient(conn), conn.Close
}

func sendCall(t *testing.T, c pb.MessagingServiceClient, topic string) *pb.Status {
	t.Helper()
	resp, err := c.SendMessage(metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", t.Name()), &pb.SendMessageRequest{Messages: []*pb.Message{{
		Topic: &pb.Resource{Name: topic}, Body: make([]byte, 1000),
		SystemProperties: &pb.SystemProperties{MessageId: "0123456789ABCDEF", MessageType: pb.MessageType_NORMAL, BornTimestamp: timestamppb.Now()},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	return resp.Status
}

func sendRequest(topic string) *remoting.Command {
	return &remoting.Command{Code: protocol.SendMessageV2, Body: make([]byte, 1000),
		Header: &protocol.SendRequest{ProducerGroup: []byte("p"), Topic: []byte(topic), DefaultTopic: []byte("TBW102")}}
}

// One request of 1000 bytes uses up a quota of one byte per second for longer than the test runs.
func TestQuotas(t *testing.T) {
	t.Parallel()
	g := startCertified(t)
	for _, topic := range []string{"orders", "limited", "read", "received"} {
		g.do(t, "mqadmin updateTopic -c DefaultCluster -r 1 -w 1 -t "+topic)
	}
	alice := g.user(t, "alice")
	call, _ := g.connect(t, alice, protocol.CurrentVersion)
	service, _ := g.grpc(t, alice)
	expect := func(t *testing.T, resp *remoting.Command, code int32, remark string) {
		t.Helper()
		if resp.Code != code || !strings.Contains(resp.Remark, remark) {
			t.Errorf("code %d, %q; want %d, %q", resp.Code, resp.Remark, code, remark)
		}
	}

	t.Run("topic", func(t *testing.T) {
		g.do(t, "quota set --topic limited --bytes 1")
		old, _ := g.connect(t, alice, protocol.V4_9_4)
		expect(t, call(sendRequest("limited")), protocol.Success, "")
		expect(t, call(sendRequest("limited")), protocol.SystemBusy, "topic limited has reached its quota of 1 bytes per second")
		expect(t, old(sendRequest("limited")), protocol.ServiceNotAvailable, "[QUOTA]")
		if status := sendCall(t, service, "limited"); status.Code != pb.Code_TOO_MANY_REQUESTS {
			t.Errorf("gRPC: %v", status)
		}
		expect(t, call(sendRequest("orders")), protocol.Success, "")
		if out := g.do(t, "quota list -o json"); out != `{"kind":"topic","name":"limited","bytes":1}`+"\n" {
			t.Errorf("list: %s", out)
		}
		g.do(t, "quota delete --topic limited")
		expect(t, call(sendRequest("limited")), protocol.Success, "")
	})

	t.Run("gRPC counts once", func(t *testing.T) {
		g.do(t, "topic create once")
		g.do(t, "quota set --topic once --bytes 1")
		for _, want := range []pb.Code{pb.Code_OK, pb.Code_TOO_MANY_REQUESTS} {
			if status := sendCall(t, service, "once"); status.Code != want {
				t.Errorf("%v, want %v", status, want)
			}
		}
	})

	t.Run("user", func(t *testing.T) {
		bob := g.user(t, "bob")
		g.do(t, "quota set --user bob --bytes 1B")
		own, _ := g.grpc(t, bob)
		if status := sendCall(t, own, "orders"); status.Code != pb.Code_OK {
			t.Errorf("gRPC: %v", status)
		}
		asBob, _ := g.connect(t, bob, protocol.CurrentVersion)
		expect(t, asBob(sendRequest("limited")), protocol.SystemBusy, "user bob")
		if _, text := g.https(t, "/metrics"); !strings.Contains(text, `goddard_quota_refusals_total{kind="user",limit="bytes",name="bob"} 1`) {
			t.Error("the metrics lack the refusal of bob")
		}
		expect(t, call(sendRequest("orders")), protocol.Success, "")
	})

	t.Run("connections", func(t *testing.T) {
		carol := g.user(t, "carol")
		g.do(t, "quota set --user carol --connections 1")
		first, closeFirst := g.grpc(t, carol)
		second, closeSecond := g.connect(t, carol, protocol.CurrentVersion)
		third, _ := g.grpc(t, carol)
		if status := sendCall(t, first, "orders"); status.Code != pb.Code_OK {
			t.Errorf("gRPC: %v", status)
		}
		expect(t, second(sendRequest("orders")), protocol.SystemBusy, "1 connections")
		_ = closeFirst()
		testrun.Eventually(t, "the second connection is served", func() bool { return second(sendRequest("orders")).Code == protocol.Success })
		if status := sendCall(t, third, "orders"); status.Code != pb.Code_TOO_MANY_REQUESTS {
			t.Errorf("gRPC: %v", status)
		}
		_ = closeSecond()
		testrun.Eventually(t, "the third connection is served", func() bool { return sendCall(t, third, "orders").Code == pb.Code_OK })
	})

	t.Run("pulls", func(t *testing.T) {
		g.do(t, "quota set --topic read --read-bytes 1")
		expect(t, call(sendRequest("read")), protocol.Success, "")
		pull := &remoting.Command{Code: protocol.PullMessage}
		for name, value := range map[string]string{"consumerGroup": "g", "topic": "read", "queueId": "0", "queueOffset": "0", "maxMsgNums": "1", "sysFlag": "4",
			"commitOffset": "0", "suspendTimeoutMillis": "0", "subscription": "*", "subVersion": "0", "expressionType": "TAG"} {
			pull.Fields = append(pull.Fields, header.Field{Key: []byte(name), Value: []byte(value)})
		}
		expect(t, call(pull), protocol.Success, "")
		for _, code := range []int32{protocol.PullMessage, protocol.LitePullMessage, protocol.PopMessage, protocol.PopLiteMessage} {
			expect(t, call(&remoting.Command{Code: code, Fields: pull.Fields}), protocol.FlowControl, "read-bytes")
		}
	})

	t.Run("receives", func(t *testing.T) {
		g.do(t, "quota set --topic received --read-bytes 1")
		g.do(t, "group create receivers")
		expect(t, call(sendRequest("received")), protocol.Success, "")
		testrun.Eventually(t, "a receive is refused after a message", func() bool {
			expect(t, call(sendRequest("received")), protocol.Success, "")
			stream, err := service.ReceiveMessage(metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", "r"), &pb.ReceiveMessageRequest{
				Group: &pb.Resource{Name: "receivers"}, MessageQueue: &pb.MessageQueue{Topic: &pb.Resource{Name: "received"}, Id: -1, Broker: &pb.Broker{Name: "broker-a"}},
				BatchSize: 1, InvisibleDuration: durationpb.New(patience), LongPollingTimeout: durationpb.New(patience / 60),
				FilterExpression: &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"},
			})
			for err == nil {
				var resp *pb.ReceiveMessageResponse
				resp, err = stream.Recv()
				switch resp.GetStatus().GetCode() {
				case pb.Code_TOO_MANY_REQUESTS:
					return true
				case pb.Code_CODE_UNSPECIFIED, pb.Code_OK, pb.Code_MESSAGE_NOT_FOUND:
				default:
					t.Fatal(resp)
				}
			}
			if err != io.EOF {
				t.Fatal(err)
			}
			return false
		})
	})
}

func (g *certified) https(t *testing.T, path string) (status int, body string) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{TLSClientConfig: g.config(t, g.client), DisableKeepAlives: true}, Timeout: patience}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, g.says["console"]+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth("root", rootSecret)
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text)
}

func TestAuditLogHasAllEntryPointsAndNoSecrets(t *testing.T) {
	t.Parallel()
	g := startCertified(t)
	alice := g.user(t, "alice")
	g.do(t, "topic create orders")
	definitions := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := os.WriteFile(definitions, []byte(strings.ReplaceAll(g.do(t, "cluster export"), "orders", "applied")), 0o600); err != nil {
		t.Fatal(err)
	}
	g.do(t, "cluster apply "+definitions)
	if out := g.do(t, "audit definitions"); !strings.Contains(out, "topics=applied") {
		t.Errorf("the entry of cluster apply does not name the topic:\n%s", out)
	}
	g.do(t, "quota set --topic orders --messages 100")
	g.do(t, "mqadmin updateKvConfig -s space -k key -v value")
	g.do(t, "mqadmin updateBrokerConfig -c DefaultCluster -k metricsGrpcExporterHeader -v token:secret-of-collector")
	call, _ := g.connect(t, alice, protocol.CurrentVersion)
	remove := &remoting.Command{Code: protocol.DeleteTopicInBroker, Header: header.Of(&protocol.TopicHeader{Topic: "orders"})}
	for _, req := range []*remoting.Command{remove, {Code: protocol.ReadAuditLog, Body: []byte(`{"limit":1}`)}, {Code: protocol.ChangeQuota}} {
		if resp := call(req); resp.Code != protocol.NoPermission {
			t.Errorf("request %d of alice: code %d", req.Code, resp.Code)
		}
	}
	stranger, _ := g.grpc(t, g.config(t, g.ca.Client(t, "stranger")))
	sendCall(t, stranger, "orders")
	runProgram(t, nil, "topic", "list", "-n", g.says["name server"])

	var got []string
	out := g.do(t, "audit -o json")
	for line := range strings.Lines(out) {
		var e accessadmin.AuditEntry
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		got = append(got, strings.Join([]string{e.Via, e.User, e.Action, e.Object, map[bool]string{true: "refused"}[e.Refused]}, "|"))
	}
	for _, want := range []string{
		"remoting|root|change user|alice|", "remoting|root|change quota|topic orders|", "remoting|root|put kv config|space key|",
		"remoting|root|update broker config||", "remoting|alice|DELETE_TOPIC_IN_BROKER|Topic:orders|refused", "grpc||SendMessage||refused", "tls||connect||refused",
	} {
		if !slices.Contains(got, want) {
			t.Errorf("%q is not among\n%s", want, strings.Join(got, "\n"))
		}
	}
	if n := strings.Count(strings.Join(got, "\n"), "update topic|orders"); n != 1 {
		t.Errorf("%d entries for the new topic", n)
	}

	_, metrics := g.https(t, "/metrics")
	_, commandLine := g.https(t, "/debug/pprof/cmdline")
	dumped := g.do(t, "dump config "+filepath.Join(g.data, "metadata"))
	if !strings.Contains(dumped, `"key":"alice"`) {
		t.Errorf("the dump lacks alice:\n%s", dumped)
	}
	files, _ := os.ReadFile(filepath.Join(g.data, "console", "audit.log"))
	for name, text := range map[string]string{
		"audit": out + string(files), "log": g.stderr.String(), "metrics": metrics, "command line": commandLine,
		"settings": g.do(t, "mqadmin getBrokerConfig -c DefaultCluster"), "dump of the store": g.do(t, "dump config "+filepath.Join(g.data, "store")),
		"dump of the metadata": dumped,
	} {
		if text == "" || strings.Contains(text, "secret-of-") {
			t.Errorf("%s is empty or has a secret:\n%s", name, text)
		}
	}
}
