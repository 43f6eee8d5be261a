// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (c signedConn) pull(topic, group string) *remoting.Command {
	return c.request(protocol.PullMessage,
		"topic=%s consumerGroup=%s queueId=0 queueOffset=0 maxMsgNums=32 sysFlag=4 commitOffset=0 suspendTimeoutMillis=0 subscription=* subVersion=0", topic, group)
}

func (c signedConn) pop(topic, group string) *remoting.Command {
	return c.request(protocol.PopMessage, "topic=%s consumerGroup=%s queueId=-1 maxMsgNums=32 invisibleTime=500 pollTime=0 initMode=0 bornTime=%d", topic, group, time.Now().UnixMilli())
}

func TestRightsFollowTheOwnerOfARetryTopic(t *testing.T) {
	t.Parallel()
	const retries, secret = "%RETRY%payroll_salaries", "the salary"
	g := startGuarded(t, "--auth")
	dial := func(grant string) signedConn { return dialAs(t, g.says["broker"], g.keys("acl grant "+grant)) }
	reveals := func(resp *remoting.Command) bool { return bytes.Contains(resp.Body, []byte(secret)) }
	g.do("topic create salaries -q 1")
	clerk, eve, namesake := dial("clerk --produce salaries --consume salaries --group payroll"), dial("eve --group *"), dial("namesake --group payroll_salaries --group other")
	g.do("acl grant eve --deny --consume salaries --group payroll")
	clerk.send("salaries", "KEYS\x01k\x02", secret)
	testrun.Eventually(t, "the owner reads its retry topic", func() bool { clerk.pop("salaries", "payroll"); return reveals(clerk.pull(retries, "payroll")) })
	g.expect(g.admin, "acl check eve Sub Topic:"+retries, false, "Group:payroll")
	if resp := eve.send(retries, "", "foreign"); !refusedByGate(resp) {
		t.Errorf("send: %d %s", resp.Code, resp.Remark)
	}
	neverRead := func(when string) {
		for _, c := range []signedConn{eve, namesake} {
			for i, resp := range []*remoting.Command{
				c.pull(retries, "other"), c.pop(retries, "other"),
				c.request(protocol.QueryMessage, "topic=%s key=k maxNum=9 beginTimestamp=0 endTimestamp=9999999999999", retries),
				c.pull(retries, "payroll_salaries"), c.pop(retries, "payroll_salaries"),
				c.pull(retries, "other consumerGroup=payroll_salaries"), c.pull(retries, "payroll_salaries consumerGroup=other"),
			} {
				if reveals(resp) {
					t.Errorf("%s: request %d of %s returns the retry", when, i, c.keys.AccessKey)
				}
			}
		}
	}
	neverRead("at first") // its requests also create the group payroll_salaries
	testrun.Eventually(t, "the new group gets the topic", func() bool {
		clerk.pop("salaries", "payroll")
		return namesake.send(retries, "", "own retry").Code == protocol.Success
	})
	neverRead("after the owner has changed")
	testrun.Eventually(t, "the new group reads its retry", func() bool {
		return bytes.Contains(namesake.pull(retries, "payroll_salaries").Body, []byte("own retry"))
	})
}

func TestClientsDoNotChooseTheOriginOfADeadLetter(t *testing.T) {
	t.Parallel()
	const claim = "RETRY_TOPIC\x01payments\x02"
	g := startGuarded(t, "--auth")
	g.do("topic create orders payments ns%payments -q 1")
	g.do("group create pulls pops a_payments ns%g --retry-max 0")
	c := dialAs(t, g.says["broker"], g.keys("acl grant shop --produce orders --consume orders --consume ns%payments --group *"))
	_, offset, err := message.ParseOffsetID(c.send("orders", claim, "x").Fields.Text("msgId"))
	if err != nil {
		t.Fatal(err)
	}
	testrun.Eventually(t, "the message is sent back", func() bool {
		return c.request(protocol.ConsumerSendMsgBack, "offset=%d group=pulls delayLevel=-1", offset).Code == protocol.Success
	})
	c.send("%RETRY%ns%g", claim, "x")
	for topic, origin := range map[string]string{"%DLQ%pulls": "orders", "%DLQ%pops": "orders", "%RETRY%ns%g": "ns%payments"} {
		var body []byte
		testrun.Eventually(t, topic+" has the copy", func() bool { c.pop("orders", "pops"); body = c.pull(topic, "reader").Body; return len(body) > 0 })
		if !bytes.Contains(body, []byte("RETRY_TOPIC\x01"+origin)) || bytes.Contains(body, []byte("\x01payments")) {
			t.Errorf("%s has %q, want the origin %s", topic, body, origin)
		}
	}
	for topic, properties := range map[string]string{"%RETRY%pulls": claim, "%DLQ%pulls": claim, "%RETRY%a_payments": "ORIGIN_GROUP\x01a\x02"} {
		if resp := c.send(topic, properties, "x"); !strings.Contains(resp.Remark, "no permission to access Topic:payments") {
			t.Errorf("%q to %s: %d %s", properties, topic, resp.Code, resp.Remark)
		}
	}
	if resp := c.send("%RETRY%pulls", "RETRY_TOPIC\x01orders\x02", "x"); resp.Code != protocol.Success {
		t.Errorf("a retry of the own topic: %d %s", resp.Code, resp.Remark)
	}
}

// The rights are those that docs/operate/security.md lists.
func TestRightsForDeadLetters(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	g.do("topic create orders -q 1")
	g.do("group create billing")
	c := dialAs(t, g.says["broker"], g.admin)
	_, offset, err := message.ParseOffsetID(c.send("orders", "KEYS\x01k\x02", "the order").Fields.Text("msgId"))
	if err != nil {
		t.Fatal(err)
	}
	testrun.Eventually(t, "the message is sent back", func() bool {
		return c.request(protocol.ConsumerSendMsgBack, "offset=%d group=billing delayLevel=-1", offset).Code == protocol.Success
	})
	testrun.Eventually(t, "the dead letter is shown", func() bool {
		_, text := g.as(g.admin, "dlq show billing")
		return strings.Contains(text, "the order")
	})
	for target, rights := range map[string][]string{
		"group": {"Topic:orders --action Sub", "Group:* --action List"},
		"topic": {"Topic:orders --action Pub"},
	} {
		grant, resend := "acl grant to-"+target, "dlq resend billing --again --to-"+target
		keys := g.keys(grant + " --resource Group:billing,Group:TOOLS_CONSUMER --action Sub")
		g.expect(keys, "dlq show billing", true, "the order")
		for _, right := range rights {
			g.expect(keys, resend+" --all", false, "for --to-"+target)
			g.do(grant + " --resource " + right)
		}
		for _, selection := range []string{" --all", " --key k", " --offset 0@0"} {
			g.expect(keys, resend+selection, true, "1 dead letter resent")
		}
	}
	g.expect(g.admin, "acl grant reader --consume orders", true, "also needs --group")
}

func TestSeriesNeedsTheRightToEachOrigin(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	g.do("topic create orders salaries -q 1")
	clerk := dialAs(t, g.says["broker"], g.keys("acl grant clerk --consume orders --group billing"))
	for last, refused := range map[string]bool{"orders": false, "salaries": true} {
		req := &remoting.Command{Code: protocol.SendMessages, Body: multisend.NewSeries()}
		req.Fields.Add(multisend.FieldTopic, "%RETRY%billing")
		for _, origin := range []string{"orders", last} {
			properties := message.AppendProperty(nil, message.PropRetryTopic, origin)
			req.Body = multisend.AppendMessage(req.Body, &multisend.Message{Properties: properties, Body: []byte("m")})
		}
		if resp := clerk.call(req); refusedByGate(resp) != refused {
			t.Errorf("a series that ends with a message of %s: %d %s", last, resp.Code, resp.Remark)
		}
	}
}
