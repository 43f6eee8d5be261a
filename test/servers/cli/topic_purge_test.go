// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestTopicPurge(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders", "--queues", "1")
	must(t, c, "", "group", "create", "billing")
	must(t, c, "", "produce", "orders", "a", "b", "c")
	must(t, c, "", "offset", "skip", "billing", "orders", "--queue", "broker-a:0", "--count", "1", "--yes")
	const unread = "group billing loses 2 unread messages"
	invocation{"an answer from a pipe", "topic purge orders", exitFailed, "", "with --yes"}.run(t, c, "y\n")
	for _, s := range []invocation{
		{"no answer", "topic purge orders", exitFailed, "", `no terminal to ask "Remove 3 messages from topic orders?"`},
		{"an empty time", "topic purge orders -y --before=", exitUsage, "", "--before"},
		{"a future time", "topic purge orders -y --before 2200-01-01", exitUsage, "", "in the future"},
		{"no such topic", "topic purge orderz -y", exitFailed, "", "does not exist"},
		{"a dry run", "topic purge orders --dry-run", exitOK, `orders would be purged at .*: 3 of 3 messages\n`, unread},
		{"nothing is so old", "topic purge orders --before 1h -o json", exitOK, `.*"kept":3,.*"removed":0}\n`, ""},
		{"all", "topic purge orders -y", exitOK, `orders purged at broker-a \(\S+\): 3 of 3 messages\n`, unread},
		{"the lag", "group describe billing", exitOK, `Group billing: 0 members, 0 messages behind\n.*`, ""},
	} {
		s.run(t, c, "")
	}
}

func TestSearchAndTailOmitPurgedMessages(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders", "--queues", "2")
	for _, queue := range []string{"broker-a:0", "broker-a:1"} {
		must(t, c, "", "produce", "orders", "--queue", queue, "purged")
	}
	invocation{"the purge", "topic purge orders -y", exitOK, `.*2 of 2 messages\n`, "2 unread"}.run(t, c, "")
	must(t, c, "", "produce", "orders", "--queue", "broker-a:0", "kept")
	const search = "message search orders -o body"
	for _, s := range []invocation{
		{"a search", search, exitOK, `kept\n`, "Found 1 among 1 message"},
		{"a search from a time", search + " --from 1h --body purged", exitOK, "", "Found 0 among 1 message"},
		{"a search from a purged offset", search + " --from 0", exitOK, `kept\n`, "Found 1"},
		{"the tail", "consume orders -o body --tail 5", exitOK, `kept\n`, ""},
	} {
		s.run(t, c, "")
	}
}

func TestPurgeNeedsDeleteAndIsAudited(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	g.do("topic create orders --queues 1")
	dial := func(grant string) signedConn { return dialAs(t, g.says["broker"], g.keys("acl grant "+grant)) }
	shop := dial("shop --resource Topic:orders --action Pub,Sub,Create,Update,Get,List")
	g.do("acl grant shop --resource Topic:other --action Delete")
	cleaner := dial("cleaner --resource Topic:orders --action Delete")
	shop.send("orders", "", "a")
	planOf := func(want int64) (plan protocol.PurgePlan) {
		t.Helper()
		h := protocol.PlanPurgeHeader{Topic: "orders"}
		resp := cleaner.call(&remoting.Command{Code: protocol.PlanPurge, Header: header.Of(&h)})
		err := javajson.Unmarshal(resp.Body, &plan)
		if removed, _ := plan.Count(); err != nil || removed != want {
			t.Fatalf("the plan has %d messages, want %d: %s, %v", removed, want, resp.Remark, err)
		}
		return plan
	}
	purgeAs := func(c signedConn) *remoting.Command {
		plan := planOf(1)
		h := protocol.PurgeHeader{Topic: "orders", Position: plan.Position, StoreTime: plan.StoreTime}
		return c.call(&remoting.Command{Code: protocol.PurgeTopic, Header: header.Of(&h)})
	}
	if resp := purgeAs(shop); resp.Code != protocol.NoPermission {
		t.Errorf("without the right: %d %s", resp.Code, resp.Remark)
	}
	if resp := purgeAs(cleaner); resp.Code != protocol.Success {
		t.Errorf("with the right: %d %s", resp.Code, resp.Remark)
	}
	planOf(0)
	for words, user := range map[string]string{"audit purge": "cleaner", "audit purge --refused": "shop"} {
		if text := g.do(words); !strings.Contains(text, user) || !strings.Contains(text, "orders") {
			t.Errorf("%s does not name the user %s and the topic:\n%s", words, user, text)
		}
	}
}
