// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestOffsetDeleteEndsAHold(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Broker: func(c *broker.Config) { c.Store.Retention.HoldUnread = true }})
	must(t, c, "", "topic", "create", "clicks", "--queues", "1")
	must(t, c, "", "group", "create", "billing")
	must(t, c, "", "produce", "clicks", "a", "b", "c")
	must(t, c, "", "offset", "skip", "billing", "clicks", "--queue", "broker-a:0", "--count", "1", "--yes")
	for _, s := range []invocation{
		{"no such topic", "offset delete billing clickz", exitFailed, "", "does not exist"},
		{"no such group", "offset delete biling clicks", exitFailed, "", "has no offsets"},
		{"a dry run", "offset delete billing clicks --dry-run", exitOK, `Group billing has 2 unread messages.*`, ""},
		{"the hold", "topic describe clicks", exitOK, `.*that are kept:\n.*broker-a +billing +2 .*`, ""},
		{"the deletion", "offset delete billing clicks --yes", exitOK, `offsets of .* deleted at broker-a .*`, "2 unread"},
		{"no hold", "topic describe clicks", exitOK, `.*Consumer groups: none\n`, ""},
	} {
		s.run(t, c, "")
	}
}

func TestOffsetDeleteNeedsBothRightsAndIsAudited(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	g.do("topic create clicks --queues 1")
	for user, c := range map[string]struct {
		resources string
		want      int32
	}{
		"topics": {"--resource Topic:clicks", protocol.NoPermission},
		"groups": {"--resource Group:billing", protocol.NoPermission},
		"both":   {"--resource Topic:clicks --resource Group:billing", protocol.Success},
	} {
		conn := dialAs(t, g.says["broker"], g.keys("acl grant "+user+" "+c.resources+" --action Update"))
		h := protocol.DeleteOffsetsHeader{Group: "billing", Topic: "clicks"}
		if resp := conn.call(&remoting.Command{Code: protocol.DeleteOffsets, Header: header.Of(&h)}); resp.Code != c.want {
			t.Errorf("user %s: %d %s", user, resp.Code, resp.Remark)
		}
	}
	if text := g.do("audit offsets"); !strings.Contains(text, "both") || !strings.Contains(text, "clicks billing") {
		t.Errorf("the audit log lacks the deletion:\n%s", text)
	}
}
