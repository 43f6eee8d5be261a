// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestNamespaceLimitsBindAConfinedUser(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false", "--set", "enableNamespaces=true")
	team := g.keys("user confine team test --role admin")
	g.expect(g.admin, "user confine other test", true, "goddard namespace limit test")
	g.do("namespace limit * --retention 7d")
	g.expect(g.admin, "namespace limit test --topics 2 --queues 4", true, "7d")
	g.expect(g.admin, "namespace limit test --topics -1", false, "invalid limit")
	g.expect(g.admin, "namespace limit test --stored-bytes 2TiB -o json", true, `"storedBytes":2199023255552`)
	g.expect(g.admin, "quota set --namespace test --messages 500 -o json", true, `"kind":"namespace","name":"test"`)
	g.expect(g.admin, "quota list --namespace test", true, "500")
	g.expect(team, "quota delete --namespace test", false, "has no permission")
	g.expect(team, "namespace limit test --topics 9", false, "has no permission")
	g.expect(team, "namespace list -o json", true, `"name":"test"`)
	g.expect(team, "namespace list --namespace prod", false, "has no permission")
	g.expect(team, "topic create test%mine -q 2", true, "")
	g.expect(team, "topic update test%mine --retention 3650d", false, "the limit is 7d")
	g.expect(team, "topic create test%huge -q 1024", false, "1026 queues")
	g.expect(g.admin, "topic expand test%mine -q 5 --dry-run", false, "there would be 5 queues")
	g.expect(g.admin, "topic expand test%mine -q 4 --dry-run", true, "would be expanded")
	g.expect(team, "namespace list --namespace test -o json", true, `"used":{"queues":2,"retentionHours":0,"topics":1}`)
	g.expect(g.admin, "audit", true, "limit namespace")

	g.expect(g.admin, "namespace describe tset", false, "namespace tset does not exist")
	for _, words := range []string{"user confine x tset --role viewer", "namespace describe tset", "namespace limit tset --topics 1",
		"quota set --namespace tset --messages 1"} {
		g.expect(g.admin, words, true, "namespace tset has no topics yet: did you mean test?")
	}
}

func TestNamespaceLimitsReachSlaves(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Slaves: 1, Broker: func(c *broker.Config) { c.Topics.Namespaces = true }})
	must(t, c, "", "topic", "create", "test%orders", "-q", "1")
	must(t, c, "", "namespace", "limit", "test", "--topics", "77", "--stored-bytes", "4711")
	conn := dialAs(t, c.Slaves[0].Addr, signing.Credentials{})
	resp := conn.call(&remoting.Command{Code: protocol.ListNamespaces})
	if !strings.Contains(string(resp.Body), "77") || !strings.Contains(string(resp.Body), "4711") {
		t.Errorf("the slave answers %+v", resp)
	}
}

func TestConfinedUserImportsIntoItsNamespace(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false", "--set", "enableNamespaces=true")
	team := g.keys("user confine team test")
	g.do("topic create test%orders -q 1")
	path := fileWithLines(t, `{"topic":"orders","body":"m","system":{"INNER_MULTI_DISPATCH":"%LMQ%inbox"}}`)
	g.expect(team, "topic import test%orders "+path, true, "")
	g.expect(team, "topic export test%orders", true, "%LMQ%test%inbox")
}

func TestRetryTopicIsListedInTheNamespaceOfItsOwner(t *testing.T) {
	t.Parallel()
	const retries = "%RETRY%audit_test%orders"
	g := startGuarded(t, "--auth", "--console=false", "--set", "enableNamespaces=true")
	team := g.keys("user confine team audit_test")
	g.do("topic create test%orders -q 1")
	g.do("group create audit audit_test%own")
	g.do("produce test%orders secret")
	pop := &remoting.Command{Code: protocol.PopMessage}
	for pair := range strings.FieldsSeq("consumerGroup=audit topic=test%orders queueId=-1 maxMsgNums=1 " +
		"invisibleTime=100 pollTime=0 initMode=0 bornTime=" + fmt.Sprint(time.Now().Add(time.Hour).UnixMilli())) {
		key, value, _ := strings.Cut(pair, "=")
		pop.Fields.Add(key, value)
	}
	if resp := dialAs(t, g.says["broker"], g.admin).call(pop); resp.Code != 0 {
		t.Fatalf("pop: %+v", resp)
	}
	testrun.Eventually(t, "the retry topic exists", func() bool { return strings.Contains(g.do("topic list --all"), retries) })
	_, confined := g.as(team, "topic list --all")
	for _, got := range []string{confined, g.do("topic list --all --namespace audit_test")} {
		if got != "%RETRY%audit_test%own\n" {
			t.Errorf("listed: %q", got)
		}
	}
	g.expect(team, "message browse "+retries, false, "has no permission")
}
