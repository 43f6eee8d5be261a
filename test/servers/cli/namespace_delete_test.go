// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestNextTeamSeesNothingOfADeletedNamespace(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	old := g.keys("user confine cutter media --role admin")
	g.keys("user confine neighbour media2")
	for _, words := range []string{
		"user create auditor", "acl grant auditor --resource Topic:media%clips --action Sub",
		"topic create media%clips -q 1", "produce media%clips -k k --delay 1h timed",
		"produce media%clips -k k --delay-level 18 delayed", "namespace limit media --topics 77 --stored-bytes 1GiB",
		"quota set --namespace media --messages 4711",
		"quota set --user cutter --messages 4711", "quota set --topic media%clips --messages 4711",
		"quota set --user neighbour --messages 42", "quota set --topic media2%clips --messages 43",
	} {
		g.do(words)
	}
	id := regexp.MustCompile(`"offsetId":"\w+(\w{16})"`).FindStringSubmatch(g.do("produce media%clips -k k plain -o json"))
	if id == nil {
		t.Fatal("the message has no offset id")
	}
	offset, _ := strconv.ParseInt(id[1], 16, 64)
	if resp := dialAs(t, g.says["broker"], old).request(protocol.ViewMessageByID, "offset=%d", offset); resp.Code != protocol.Success {
		t.Errorf("the team cannot view its message: %+v", resp)
	}
	for _, words := range []string{"timer list --namespace media", "timer list", "timer count --namespace media"} {
		g.expect(old, words, true, "media%clips")
	}
	g.expect(old, "transaction list --namespace media", true, "")
	g.expect(old, "timer list --namespace media2", false, "has no permission")
	g.expect(old, "namespace describe media2", false, "ask an administrator")
	g.expect(g.admin, "topic describe media%clips", true, "timed and delayed messages take")
	g.expect(old, "consume media%clips", true, "plain")
	g.expect(old, "message trace --key k --namespace media", true, "clips")
	if users := g.do("user list --namespace media"); !strings.Contains(users, "cutter") || strings.Contains(users, "neighbour") {
		t.Errorf("the users of the namespace:\n%s", users)
	}
	g.expect(old, "namespace delete media --yes", false, "has no permission")
	g.expect(g.admin, "namespace delete medja --yes", false, "does not exist")
	g.expect(g.admin, "namespace delete * --yes", false, "invalid namespace")
	g.expect(g.admin, "namespace delete media", false, "--yes")
	plan := g.do("namespace delete media --dry-run")
	for _, want := range []string{"1 (media%clips)", "1 (cutter)", "1 (auditor)", "never be delivered: 2", "3d after", "backup prune"} {
		if !strings.Contains(plan, want) {
			t.Errorf("the plan lacks %q:\n%s", want, plan)
		}
	}
	g.expect(old, "topic list", true, "clips")

	g.expect(g.admin, "namespace delete media --yes", true, "deleted")
	g.expect(old, "topic list", false, "")
	g.expect(g.admin, "audit", true, "delete namespace")
	left := g.do("quota list") + g.do("user list") + g.do("namespace list")
	for text, want := range map[string]bool{"4711": false, "cutter": false, "media ": false, "42": true, "43": true, "auditor": true} {
		if strings.Contains(left, text) != want {
			t.Errorf("%q is left: %t, want %t, in:\n%s", text, !want, want, left)
		}
	}

	next := g.keys("user confine editor media --role admin")
	g.expect(g.admin, "user activity cutter --from 1h", true, "clips")
	if _, text := g.as(next, "user activity cutter --from 1h"); strings.Contains(text, "clips") {
		t.Errorf("the next team sees the activity:\n%s", text)
	}
	conn := dialAs(t, g.says["broker"], next)
	for _, step := range []string{"group create media%cut", "topic create media%clips -q 1"} {
		g.expect(next, step, true, "")
		for _, code := range []int32{protocol.ViewMessageByID, protocol.ConsumerSendMsgBack} {
			if resp := conn.request(code, "offset=%d group=media%%cut delayLevel=-1", offset); resp.Code == protocol.Success {
				t.Errorf("after %s, %s reaches the old message", step, protocol.CodeName(code))
			}
		}
		if found, text := g.as(next, "message trace --key k --namespace media"); found {
			t.Errorf("after %s, the trace has:\n%s", step, text)
		}
		if ok, text := g.as(next, "timer list --namespace media -o json"); !ok || strings.Contains(text, "clips") {
			t.Errorf("after %s, the timed messages are:\n%s", step, text)
		}
	}
	if text := g.do("topic describe media%clips"); strings.Contains(text, "timed and delayed messages take") {
		t.Errorf("the new topic has the size of old messages:\n%s", text)
	}
}

func TestCommandsWarnWhereNamespacesAreOff(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	for line, want := range map[string]int{
		"topic create clips --namespace media": 1, "namespace limit media --topics 5": 1, "namespace list --namespace media": 1,
		"user confine cutter media": 1, "topic list": 0,
	} {
		if got := run(t, c, "", strings.Fields(line)...); strings.Count(got.err, "enableNamespaces") != want {
			t.Errorf("%s says %q", line, got.err)
		}
	}
}
