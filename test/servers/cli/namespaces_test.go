// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/messagecmd"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestUserConfinedToANamespace(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false", "--set", "enableNamespaces=true")
	g.do("topic create orders prod%orders -q 1")
	g.do("group create billing --namespace prod")
	g.do("produce orders secret --namespace prod")
	team := g.keys("user confine team test")
	g.expect(g.admin, "user list", true, "operator in test")

	g.expect(team, "topic create orders -q 1 --namespace test", true, "test%orders")
	g.expect(team, "group create billing --namespace test", true, "test%billing")
	g.expect(team, "produce orders hello --namespace test", true, "")
	g.expect(team, "consume orders --namespace test", true, "hello")
	g.expect(team, "topic describe orders --namespace test", true, "test%orders")
	g.expect(team, "group describe billing --namespace test", true, "test%billing")
	var timed messagecmd.SentLine
	if err := json.Unmarshal([]byte(g.do("produce orders expired --delay 30m --namespace test -o json")), &timed); err != nil {
		t.Fatal(err)
	}
	g.expect(team, "timer deliver --namespace test "+timed.ID, false, "name the message's topic with --topic")
	g.expect(team, "timer deliver --namespace test --topic orders "+timed.ID, true, "delivered")
	for _, words := range []string{"consume prod%orders", "consume orders --namespace prod", "produce orders m"} {
		g.expect(team, words, false, "has no permission")
	}
	for words, want := range map[string]string{"topic list": "test%orders\n", "group list": "test%billing\n"} {
		if ok, text := g.as(team, words); !ok || text != want {
			t.Errorf("%s as the confined user: %q", words, text)
		}
		if text := g.do(words + " --namespace test"); text != want {
			t.Errorf("%s --namespace test: %q", words, text)
		}
	}
	g.expect(g.admin, "topic list --namespace tset", true, "no topics of the namespace tset found")
	g.expect(g.admin, "topic list --namespace a%b", false, "--namespace")

	// A context selects the namespace, and an empty flag overrides it.
	env := append(environOf(g.admin), "XDG_CONFIG_HOME="+t.TempDir(), "HOME="+t.TempDir())
	runProgram(t, env, "context", "set", "c", "--namespace", "prod", "-n", g.says["name server"])
	env = append(env, command.ContextVariable+"=c")
	if _, out, errOut := runProgram(t, env, "topic", "list"); out != "prod%orders\n" {
		t.Errorf("topics of the context: %q %s", out, errOut)
	}
	if _, out, errOut := runProgram(t, env, "topic", "list", "--namespace="); strings.Count(out, "orders") != 3 {
		t.Errorf("topics of all namespaces: %q %s", out, errOut)
	}

	// The signature covers the short names, and the rights apply to the full names.
	conn := dialAs(t, g.says["broker"], team)
	for name, want := range map[string]int32{"test": protocol.Success, "prod": protocol.NoPermission, "": protocol.NoPermission} {
		req := &remoting.Command{Code: protocol.GetMaxOffset}
		req.Fields.Add("topic", "orders")
		req.Fields.Add("queueId", "0")
		req.Fields.Add("ns", name)
		if resp := conn.call(req); resp.Code != want {
			t.Errorf("in the namespace %q: %s %s", name, protocol.ResponseName(resp.Code), resp.Remark)
		}
	}

	if text := g.do("acl grant team --consume more --group other --namespace test"); strings.Contains(text, "not confined") {
		t.Errorf("a right within the namespace: %s", text)
	}
	g.expect(g.admin, "acl grant team --consume orders", false, "with --yes")
	g.expect(g.admin, "acl grant team --consume orders --yes", true, "not confined")
}

func TestAdviceFitsTheRefusal(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false", "--set", "enableNamespaces=true")
	g.do("topic create test%orders prod%orders -q 1")
	team := g.keys("user confine team test --role viewer")
	g.expect(team, "produce test%orders m", false, "can raise it")
	for words, want := range map[string]string{
		"consume prod%orders":             "--namespace test",
		"namespace limit test --topics 9": "administrator of the cluster",
	} {
		if ok, text := g.as(team, words); ok || !strings.Contains(text, want) || strings.Contains(text, "raise") {
			t.Errorf("%s: %s", words, text)
		}
	}
	g.expect(g.admin, "topic delete nothing", false, ": list the existing ones")
}
