// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestOldKeysAreFoundInEachProtocol(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	g.do("topic create orders --queues 1")
	for name, use := range map[string]func(signing.Credentials){
		"classic": func(keys signing.Credentials) { dialAs(t, g.says["broker"], keys).send("orders", "", "x") },
		"grpc": func(keys signing.Credentials) {
			_, _ = dialGRPC(t, g.says["grpc"], keys).open(grpcMethods.ByName("QueryRoute"), &pb.QueryRouteRequest{Topic: &pb.Resource{Name: "orders"}})()
		},
		"http": func(keys signing.Credentials) {
			if status := g.http(keys.AccessKey, keys.SecretKey, "/topics/orders/messages", `{"body":"x"}`); status != http.StatusOK {
				t.Errorf("send over HTTP: status %d", status)
			}
		},
	} {
		g.keys("acl grant " + name + " --produce orders")
		old := g.keys("user rotate " + name)
		g.do("user rotate " + name + " --finish") // Nobody has used the first key.
		g.keys("user rotate " + name)
		use(old)
		g.expect(g.admin, "user rotate "+name+" --finish", false, "would be refused, at 127.0.0.1")
		g.expect(g.admin, "user list", true, "never; old key: ")
		g.do("user rotate " + name + " --finish --yes")
	}
	g.expect(g.admin, "user list -o json", true, `"clients":[{"address":"127.0.0.1"`)
	g.expect(g.admin, "user delete http", false, "--yes")
	g.expect(g.admin, "user delete http", false, "forget the ended keys")
	_, names, _ := runProgram(t, append(environOf(g.admin), "NAMESRV_ADDR="+g.says["name server"]), "__complete", "user", "rotate", "gr")
	if want := "grpc\n:4\n"; names != want {
		t.Errorf("user rotate gr<TAB>: %q, want %q", names, want)
	}
}

func TestGroupCheckNamesRefusedMembers(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	g.do("group create billing")
	members := &remoting.Command{Code: protocol.GetConsumerListByGroup}
	members.Fields.Add("consumerGroup", "billing")
	dialAs(t, g.says["broker"], signing.Credentials{AccessKey: "admin", SecretKey: "wrong"}).call(members)
	// The exit code depends on whether the broker has checked its groups yet.
	if _, text := g.as(g.admin, "group check billing"); !strings.Contains(text, "of this group or of its user, at 127.0.0.1") {
		t.Errorf("the refusal is not named:\n%s", text)
	}
}

func TestRunningClientChangesItsKey(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	g.do("topic create orders --queues 1")
	var keys atomic.Pointer[client.Credentials]
	keys.Store(new(client.Credentials(g.keys("acl grant shop --produce orders"))))
	p, err := client.NewProducer(client.NameServers(g.says["name server"]), client.SendTimeout(patience),
		client.SignWithFunc(func() client.Credentials { return *keys.Load() }))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	for range 2 {
		if _, err := p.Send(t.Context(), &client.Message{Topic: "orders", Body: []byte("x")}); err != nil {
			t.Fatal(err)
		}
		keys.Store(new(client.Credentials(g.keys("user rotate shop --grace 0s"))))
	}
}
