// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/servercmd"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const sweptBroker = "broker-a"

// guarded is a server with access control.
type guarded struct {
	*process
	t     *testing.T
	admin signing.Credentials
}

var firstKeyLine = regexp.MustCompile(`export GODDARD_ACCESS_KEY=admin GODDARD_SECRET_KEY=(\S+)`)

func startGuarded(t *testing.T, args ...string) *guarded {
	t.Helper()
	g := &guarded{t: t, process: start(t, quiet(t, slices.Concat([]string{"server", "--set", "brokerName=" + sweptBroker}, args)...)...)}
	testrun.Eventually(t, "the first key is announced", func() bool { return firstKeyLine.MatchString(g.stdout.String()) })
	g.admin = signing.Credentials{AccessKey: "admin", SecretKey: testrun.FirstKey(vfs.OS, g.stdout.String())}
	return g
}

// password returns the first password of the console.
func (g *guarded) password() string {
	return testrun.FirstPassword(vfs.OS, g.says[servercmd.LoginLine])
}

func environOf(keys signing.Credentials) []string {
	return []string{command.AccessKeyVariable + "=" + keys.AccessKey, command.SecretKeyVariable + "=" + keys.SecretKey}
}

// as runs a command, and returns whether it has succeeded, and all its output.
func (g *guarded) as(keys signing.Credentials, words string) (ok bool, text string) {
	g.t.Helper()
	code, out, errOut := runProgram(g.t, environOf(keys), append(strings.Fields(words), "-n", g.says["name server"])...)
	return code == 0, out + errOut
}

// do runs a command as the administrator.
func (g *guarded) do(words string) string {
	g.t.Helper()
	ok, text := g.as(g.admin, words)
	if !ok {
		g.t.Fatalf("%s: %s", words, text)
	}
	return text
}

// keys runs a command that prints a new key.
func (g *guarded) keys(words string) signing.Credentials {
	g.t.Helper()
	var out struct{ User, SecretKey string }
	if text := g.do(words + " --output json"); json.Unmarshal([]byte(text), &out) != nil || out.SecretKey == "" {
		g.t.Fatalf("%s prints no key: %s", words, text)
	}
	return signing.Credentials{AccessKey: out.User, SecretKey: out.SecretKey}
}

// expect runs a command, and checks its result and a part of its output.
func (g *guarded) expect(keys signing.Credentials, words string, wantOK bool, want string) {
	g.t.Helper()
	if ok, text := g.as(keys, words); ok != wantOK || !strings.Contains(text, want) {
		g.t.Errorf("%s as %q: success is %v, want %v and %q in:\n%s", words, keys.AccessKey, ok, wantOK, want, text)
	}
}

// signedConn sends requests on one connection.
type signedConn struct {
	t    *testing.T
	conn *remoting.Conn
	keys signing.Credentials
}

func dialAs(t *testing.T, addr string, keys signing.Credentials) signedConn {
	t.Helper()
	return dialWith(t, addr, keys, nil)
}

func dialWith(t *testing.T, addr string, keys signing.Credentials, requests remoting.Handler) signedConn {
	t.Helper()
	client := remoting.NewClient(requests, nil, remoting.DefaultConfig())
	t.Cleanup(func() { _ = client.Close() })
	conn, err := client.Conn(t.Context(), addr)
	if err != nil {
		t.Fatal(err)
	}
	return signedConn{t, conn, keys}
}

// request sends a request whose fields are pairs KEY=VALUE, separated by spaces.
func (c signedConn) request(code int32, format string, args ...any) *remoting.Command {
	c.t.Helper()
	req := &remoting.Command{Code: code}
	for pair := range strings.FieldsSeq(fmt.Sprintf(format, args...)) {
		key, value, _ := strings.Cut(pair, "=")
		req.Fields.Add(key, value)
	}
	return c.call(req)
}

func (c signedConn) call(req *remoting.Command) *remoting.Command {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	resp, err := c.conn.Call(ctx, c.keys.Sign(req))
	if err != nil {
		c.t.Fatalf("%s: %v", protocol.CodeName(req.Code), err)
	}
	return resp
}

func (c signedConn) send(topic, properties, body string) *remoting.Command {
	c.t.Helper()
	return c.call(&remoting.Command{Code: protocol.SendMessageV2, Body: []byte(body), Header: &protocol.SendRequest{
		ProducerGroup: []byte("producers"), Topic: []byte(topic), DefaultTopic: []byte(protocol.TopicDefault), Properties: []byte(properties),
		BornTimestamp: time.Now().UnixMilli(),
	}})
}

var gateRemark = regexp.MustCompile(`username cannot be null|check signature failed|has no permission to access|needs the key of this cluster|is not found|is disabled`)

func refusedByGate(resp *remoting.Command) bool {
	return resp.Code == protocol.NoPermission && gateRemark.MatchString(resp.Remark)
}

func TestRevokedRightEndsWaitingRequests(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	g.do("topic create --queues 1 orders other")
	keys := g.keys("acl grant billing --consume orders,other --group billing")
	hold := func(topic string) (signedConn, chan *remoting.Command) {
		c, answer := dialAs(t, g.says["broker"], keys), make(chan *remoting.Command, 1)
		n := named{topic, own.group}
		req := anyRequest(protocol.PullMessage, n, n, "")
		req.Fields.Add("sysFlag", "6")
		req.Fields.Add("suspendTimeoutMillis", "600000")
		c.conn.Go(keys.Sign(req), time.Hour, func(resp *remoting.Command, _ error) { answer <- resp })
		c.call(anyRequest(protocol.GetMaxOffset, n, n, "")) // the pull has been admitted
		return c, answer
	}
	_, revoked := hold("orders")
	_, kept := hold("other")
	u, settings := dialGRPC(t, g.says["grpc"], keys), new(pb.TelemetryCommand)
	fill(settings.ProtoReflect(), own)
	settings.GetSettings().ClientType = pb.ClientType_SIMPLE_CONSUMER.Enum()
	telemetry := u.open(grpcMethods.ByName("Telemetry"), settings)
	if code, err := telemetry(); code != pb.Code_OK {
		t.Fatalf("the settings are not accepted: %v, %v", code, err)
	}
	receive := &pb.ReceiveMessageRequest{BatchSize: 1, InvisibleDuration: durationpb.New(time.Minute), LongPollingTimeout: durationpb.New(20 * time.Second)}
	fill(receive.ProtoReflect(), own)
	received := u.open(grpcMethods.ByName("ReceiveMessage"), receive)

	g.do("acl revoke billing --consume orders")
	admin := dialAs(t, g.says["broker"], g.admin)
	admin.send("orders", "", secretBody)
	admin.send("other", "", "still allowed")
	if resp := <-revoked; resp != nil {
		t.Errorf("the pull was answered with %d %q", resp.Code, resp.Body)
	}
	if resp := <-kept; resp == nil || !strings.Contains(string(resp.Body), "still allowed") {
		t.Errorf("the pull of another topic: %v", resp)
	}
	if code, err := received(); code != pb.Code_UNAUTHORIZED {
		t.Errorf("the receive: %v, %v", code, err)
	}
	if code, err := telemetry(); code != pb.Code_UNAUTHORIZED && (err == nil || strings.Contains(err.Error(), "Deadline")) {
		t.Errorf("the telemetry stream: %v, %v", code, err)
	}
}

// requestsTo passes the codes of the requests of a server.
type requestsTo chan int32

func (c requestsTo) ServeCommand(x *remoting.Exchange) {
	select {
	case c <- x.Request.Code:
	default:
	}
}

// Any user can join any producer group. The check of a transaction has the message.
func TestTransactionsAreCheckedOnlyWithProducersOfTheTopic(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false", "--set", "transactionCheckInterval=100", "--set", "transactionTimeOut=1", "--set", "transactionCheckMax=1000")
	g.do("topic create --queues 1 orders")
	join := func(keys signing.Credentials) (signedConn, requestsTo) {
		checks := make(requestsTo, 100)
		c := dialWith(t, g.says["broker"], keys, checks)
		if resp := c.call(&remoting.Command{Code: protocol.HeartBeat, Body: []byte(`{"clientID":"` + keys.AccessKey + `","producerDataSet":[{"groupName":"producers"}]}`)}); resp.Code != protocol.Success {
			t.Fatal(resp.Remark)
		}
		return c, checks
	}
	_, stolen := join(g.keys("user create nobody"))
	shop, checks := join(g.keys("acl grant shop --produce orders"))
	if resp := shop.send("orders", "TRAN_MSG\x01true\x02PGROUP\x01producers\x02UNIQ_KEY\x01a\x02", secretBody); resp.Code != protocol.Success {
		t.Fatal(resp.Remark)
	}
	testrun.Eventually(t, "the producer is asked several times", func() bool { return len(checks) >= 4 })
	if len(stolen) > 0 {
		t.Error("a user without rights got the half message")
	}
}

func TestLogOnlyModeServesEverybody(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth=log", "--console=false")
	var anonymous signing.Credentials
	g.expect(anonymous, "topic create orders", true, "")
	g.expect(anonymous, "produce orders x", true, "")
	g.expect(anonymous, "user create intruder --role admin", false, "username cannot be null")
	g.expect(g.admin, "acl refusals", true, "SEND_MESSAGE_V2")
	if log := g.stderr.String(); !strings.Contains(log, "access control would refuse it") || !strings.Contains(log, "log-only mode") {
		t.Errorf("the log lacks the refusal or the mode:\n%s", log)
	}
}
