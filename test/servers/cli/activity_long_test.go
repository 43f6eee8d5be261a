// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// wantActivity checks the messages of a user, as a caller sees them, by key, action and topic.
func (g *guarded) wantActivity(caller signing.Credentials, user string, want map[string]int64) {
	g.t.Helper()
	ok, text := g.as(caller, "user activity "+user+" --from 1h -o json")
	got := map[string]int64{}
	for line := range strings.Lines(text) {
		var r activity.Row
		if json.Unmarshal([]byte(line), &r) == nil && r.Action != activity.Login {
			got[fmt.Sprint(r.Key, " ", r.Action, " ", r.Topic)] += r.Messages
		}
	}
	if !ok || !maps.Equal(got, want) {
		g.t.Errorf("the activity of %s is %v, want %v:\n%s", user, got, want, text)
	}
}

func TestActivityCountsEachMessageOnce(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	g.do("topic create orders --queues 1")
	g.do("group create billing")
	shop := g.keys("user create shop --role operator")
	p, err := client.NewProducer(client.NameServers(g.says["name server"]), client.SendTimeout(patience), client.SignWith(client.Credentials(shop)))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	m := &client.Message{Topic: "orders", Keys: []string{"k"}, Body: make([]byte, 20)}
	if _, err := p.SendBatch(t.Context(), []*client.Message{m, m, m}); err != nil {
		t.Fatal(err)
	}
	var sending sync.WaitGroup
	for range 47 { // The producer merges some of these.
		sending.Go(func() {
			if _, err := p.Send(t.Context(), &client.Message{Topic: "orders", Body: []byte("x")}); err != nil {
				t.Error(err)
			}
		})
	}
	sending.Wait()
	dialAs(t, g.says["broker"], shop).send("orders", "", strings.Repeat("x", 5<<20)) // The broker refuses this size.
	g.expect(shop, "consume orders -o body", true, "x")
	want := map[string]int64{"newest send orders": 50, "newest read orders": 50}
	g.wantActivity(g.admin, "shop", want)

	u := dialGRPC(t, g.says["grpc"], shop)
	topic := &pb.Resource{Name: "orders"}
	send := &pb.SendMessageRequest{Messages: []*pb.Message{{Topic: topic, Body: []byte("x"), SystemProperties: &pb.SystemProperties{MessageId: "1"}}}}
	if code, err := u.open(grpcMethods.ByName("SendMessage"), send)(); code != pb.Code_OK {
		t.Fatalf("send over gRPC: %v, %v", code, err)
	}
	receive := &pb.ReceiveMessageRequest{
		Group:              &pb.Resource{Name: "billing"},
		MessageQueue:       &pb.MessageQueue{Topic: topic, Broker: &pb.Broker{Name: sweptBroker}},
		BatchSize:          4,
		InvisibleDuration:  durationpb.New(time.Minute),
		LongPollingTimeout: durationpb.New(20 * time.Second),
	}
	if code, err := u.open(grpcMethods.ByName("ReceiveMessage"), receive)(); code != pb.Code_OK {
		t.Fatalf("receive over gRPC: %v, %v", code, err)
	}
	for _, request := range [][2]string{
		{"/topics/orders/messages", `{"body":"x"}`},
		{"/topics/orders/messages/batch", `{"messages":[{"body":"x"},{"body":"y"}]}`},
		{"/groups/billing/receive", `{"topic":"orders","max":1}`},
	} {
		if status := g.http(shop.AccessKey, shop.SecretKey, request[0], request[1]); status != http.StatusOK {
			t.Fatalf("%s: status %d", request[0], status)
		}
	}
	g.expect(shop, "message search orders --body y", true, "y")
	g.expect(g.admin, "user rotate shop --grace 0s", true, "127.0.0.1 has used the key of ")
	g.do("user delete shop --yes")
	g.wantActivity(g.admin, "shop", map[string]int64{"ended send orders": 54, "ended read orders": 55, "ended search orders": 1})

	for _, path := range []string{"/messages?topic=orders&key=k", "/messages/download?topic=orders", "/activity?user=shop"} {
		if status := g.http("admin", g.password(), path); status != http.StatusOK {
			t.Fatalf("%s: status %d", path, status)
		}
	}
	g.wantActivity(g.admin, "admin", map[string]int64{"none search orders": 3, "none export orders": 54})
}

func TestTeamSeesOnlyItsActivity(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	g.do("topic create orders media%clips --queues 1")
	boss, cutter := g.keys("user create boss"), g.keys("user create cutter --role operator")
	dialAs(t, g.says["broker"], cutter).send("orders", "", "x")
	g.do("user confine boss media --role admin")
	g.do("user confine cutter media --role operator")
	dialAs(t, g.says["broker"], cutter).send("media%clips", "", "x")
	dialAs(t, g.says["broker"], g.admin).send("media%clips", "", "x")

	g.expect(cutter, "user activity cutter", false, "admin")
	g.wantActivity(boss, "admin", nil)
	g.expect(boss, "user list", true, "from 127.0.0.1")
	g.do("user delete cutter --yes")
	g.wantActivity(boss, "cutter", map[string]int64{"ended send media%clips": 1})
	g.wantActivity(g.admin, "cutter", map[string]int64{"ended send media%clips": 1, "ended send orders": 1})
}

func TestMessageOverHTTPHasTheAddressOfItsClient(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has several loopback addresses")
	}
	g := startGuarded(t, "--auth")
	g.do("topic create orders --queues 1")
	from := net.TCPAddr{IP: net.IPv4(127, 0, 0, 1).To4()}
	for path, body := range map[string]string{"": `{"body":"x"}`, "/batch": `{"messages":[{"body":"x"}]}`} {
		from.IP[3]++
		conn, err := (&net.Dialer{LocalAddr: &from}).Dial("tcp", g.says["http"])
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		req, _ := http.NewRequest(http.MethodPost, "http://"+g.says["http"]+"/api/v1/topics/orders/messages"+path, strings.NewReader(body))
		req.SetBasicAuth(g.admin.AccessKey, g.admin.SecretKey)
		req.Header.Set("Content-Type", "application/json")
		if err := req.Write(conn); err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		g.expect(g.admin, "consume orders -o json", true, fmt.Sprintf(`"bornHost":"%s:`, from.IP))
	}
}
