// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package useradmin_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/auth/useradmin"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// mqadmin sends each change to all brokers, which share their users here.
func TestChangesAreRepeatedAtEachBroker(t *testing.T) {
	t.Parallel()
	guard := auth.NewGuard(auth.Config{})
	users, gate := auth.NewDirectory(auth.DirectoryConfig{Store: metadata.InMemory(), Guard: guard}), router.Gate{Guard: guard}
	addrs := map[string]string{}
	for _, name := range []string{"a", "b", "c"} {
		s, l := remoting.NewServer(router.New(router.Config{Gate: gate}, useradmin.Routes(users, gate, name)), remoting.DefaultConfig()), testport.Listen(t)
		go func() { _ = s.Serve(l) }()
		t.Cleanup(func() { _ = s.Close() })
		addrs[name] = l.Addr().String()
	}
	wire := remoting.DefaultConfig()
	wire.Sign = router.Signer(guard.Credentials())
	client := remoting.NewClient(nil, nil, wire)
	t.Cleanup(func() { _ = client.Close() })

	const (
		alice = `{"username":"alice","password":"first"}`
		acl   = `{"policies":[{"entries":[{"actions":["Pub"],"decision":"Allow","resource":"Topic:a","sourceIps":["10.0.0.0/8"]}],"policyType":"Custom"}],"subject":"User:alice"}`
	)
	for i, step := range []struct {
		broker     string
		code       int32
		body, want string // want is the remark or the body
	}{
		{"a", protocol.AuthCreateUser, alice, ""},
		{"b", protocol.AuthCreateUser, alice, ""},
		{"a", protocol.AuthCreateUser, alice, "The user is existed"},
		{"c", protocol.AuthCreateUser, strings.Replace(alice, "first", "second", 1), "The user is existed"},
		{"c", protocol.AuthGetUser, "", `{"password":"first","userStatus":"enable","userType":"Normal","username":"alice"}`},
		{"a", protocol.AuthCreateACL, acl, ""},
		{"b", protocol.AuthCreateACL, acl, ""},
		{"c", protocol.AuthListACL, "", "[" + acl + "]"},
		{"a", protocol.AuthCreateACL, strings.Replace(acl, "Allow", "Maybe", 1), "The decision is null or illegal."},
		{"a", protocol.AuthDeleteUser, "", ""},
		{"b", protocol.AuthDeleteUser, "", ""},
		{"c", protocol.AuthGetACL, "", "The subject is not exist."},
	} {
		req := &remoting.Command{Code: step.code, Body: []byte(step.body)}
		req.Fields.Add("username", "alice")
		req.Fields.Add("subject", "User:alice")
		resp, err := client.Call(t.Context(), addrs[step.broker], req)
		if err != nil {
			t.Fatal(err)
		}
		if got := resp.Remark + string(resp.Body); got != step.want || (resp.Code == protocol.Success) != (resp.Remark == "") {
			t.Errorf("step %d: %d %q, want %q", i, resp.Code, got, step.want)
		}
	}
}
