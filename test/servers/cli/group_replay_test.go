// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The times of a replay are tested in virtual time, in package history and in the simulation. Here, it covers everything.
const replayAll = "group replay G --from 1h"

// startConsumed returns a group that has consumed the messages a and b, and whose filter has left out one between them.
func startConsumed(t *testing.T, kind string, member bool) *kindRig {
	r := startKind(t, kind, member)
	if kind != "lite" {
		r.run("offset reset G T --to beginning")
		r.receive()
	}
	r.send("a", "other", "b")
	r.finish(r.receives("a"))
	r.finish(r.receives("b"))
	return r
}

func (r *kindRig) says(line string, code int, want string) string {
	r.t.Helper()
	got := runAt(r.t, r.cluster, line)
	if got.code != code || !strings.Contains(got.out+got.err, want) {
		r.t.Fatalf("goddard %s: %+v, want the exit code %d and %q", line, got, code, want)
	}
	return got.out + got.err
}

func TestReplayAppliesTheFilter(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"pull", "pop"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			r := startConsumed(t, kind, true)
			r.says(replayAll+" --dry-run", exitOK, "topic T that group G consumes again: 3 (counted without the group's filter)")
			r.says(replayAll+" --until 30m", exitFailed, "is before the history of group G, which begins at 2")
			r.says(replayAll+" --topic T", exitOK, "2 messages replayed")
			for _, body := range []string{"a", "b"} {
				d := r.receives(body)
				if topic, _ := message.FindProperty(d.Properties, message.PropRetryTopic); kind == "pull" && string(topic) != "T" {
					t.Errorf("the copy of %s belongs to topic %q", body, topic)
				}
				r.finish(d)
			}
			// The group has now consumed each message twice.
			r.says(replayAll+" -o json", exitOK, `"sent":4`)
		})
	}
}

func TestReplayKeepsTheSidesOfALane(t *testing.T) {
	t.Parallel()
	r := startKind(t, "pull", true)
	r.run("offset reset G T --to beginning")
	r.run("group create lane --lane-of G --lane-filter KEYS='b' --lane-fallback never")
	joins := protocol.ConsumerData{GroupName: "lane", ConsumeType: protocol.ConsumePassively, MessageModel: protocol.Clustering}
	joins.SubscriptionDataSet = []*protocol.SubscriptionData{{Topic: "T", SubString: kindFilter}, {Topic: "%RETRY%lane", SubString: "*"}}
	heartbeat := protocol.HeartbeatData{ClientID: "canary", ConsumerDataSet: []protocol.ConsumerData{joins}}
	r.ask(protocol.HeartBeat, nil, javajson.Marshal(heartbeat, javajson.Bare))
	r.send("a", "b", "c")
	r.finish(r.receives("a"))
	r.finish(r.receives("c"))
	r.says(replayAll, exitOK, "2 messages replayed")

	// The lane commits only after it has read.
	pull := &protocol.PullRequest{
		Group: []byte("lane"), Topic: []byte("T"), MaxMessages: 32, SysFlag: protocol.PullSubscription, Subscription: []byte(kindFilter),
	}
	resp, err := r.conn.Call(t.Context(), r.cluster.Brokers[0].Addr, &remoting.Command{Code: protocol.PullMessage, Header: pull})
	r.must(err)
	if d := r.decode(resp); d == nil || string(d.Body) != "b" {
		t.Fatalf("the lane gets %v: %d %s", d, resp.Code, resp.Remark)
	}
	r.must(groupadmin.Commit(t.Context(), r.conn, admin.Broker{Addr: r.cluster.Brokers[0].Addr}, "lane", "T", 0, 3))
	r.says("group replay lane --from 1h", exitOK, "1 message replayed")
}

func TestReplayContinuesAtAPlace(t *testing.T) {
	t.Parallel()
	r := startConsumed(t, "pull", true)
	r.says(replayAll+" --continue T/broker-a:0@1", exitOK, "1 message replayed")
	r.receives("b")
}

func TestReplaySaysWhatIsDeleted(t *testing.T) {
	t.Parallel()
	r := startConsumed(t, "pull", true)
	r.run("topic purge T --yes")
	r.says(replayAll, 1, "because they have been deleted: up to 3")
	r.says(replayAll+" --yes", exitOK, "nothing to replay")
}

func TestReplayLeavesOutWhatWasSkipped(t *testing.T) {
	t.Parallel()
	r := startConsumed(t, "pull", true)
	r.send("skipped")
	r.run("offset skip G T --yes")
	r.says(replayAll, exitOK, "2 messages replayed")
}

func TestRefusedReplayPrintsAReset(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		kind   string
		member bool
		joins  protocol.ConsumerData
		reason string
		resets bool
	}{
		"an orderly group": {kind: "fifo", member: true, reason: "would break the order", resets: true},
		"a stopped group":  {kind: "pull", reason: "no member is connected", resets: true},
		"a lite group":     {kind: "lite", member: true, reason: "lite topics"},
		"a lite pull consumer": {
			kind: "pull", reason: "reads no retry topic", resets: true,
			joins: protocol.ConsumerData{ConsumeType: protocol.ConsumeActively, MessageModel: protocol.Clustering},
		},
		"a broadcasting group": {
			kind: "pull", reason: "it broadcasts",
			joins: protocol.ConsumerData{ConsumeType: protocol.ConsumePassively, MessageModel: protocol.Broadcasting},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startConsumed(t, row.kind, row.member)
			if joins := row.joins; joins.ConsumeType != "" {
				joins.GroupName = "G"
				joins.SubscriptionDataSet = []*protocol.SubscriptionData{{Topic: "T", SubString: "*"}}
				heartbeat := protocol.HeartbeatData{ClientID: "member", ConsumerDataSet: []protocol.ConsumerData{joins}}
				r.ask(protocol.HeartBeat, nil, javajson.Marshal(heartbeat, javajson.Bare))
			}
			said := r.says(replayAll+" --yes", 1, row.reason)
			reset := regexp.MustCompile(`goddard (offset reset G T --as-of @\d+)`).FindStringSubmatch(said)
			if (reset != nil) != row.resets {
				t.Fatalf("the refusal is %q, want a reset: %t", said, row.resets)
			}
			if reset != nil {
				r.says(reset[1], exitOK, "3 messages consumed again")
				testrun.Eventually(t, "the first message comes again", func() bool {
					d := r.receive()
					return d != nil && string(d.Body) == "a"
				})
			}
		})
	}
}

func TestBadInputOfReplays(t *testing.T) {
	t.Parallel()
	r := startKind(t, "pull", true)
	for line, want := range map[string]string{
		"group replay G":                          "use --from",
		"group replay G --from +1h":               "in the future",
		"group replay G --from 1h --until 2h":     "is after",
		replayAll + " --rate -1":                  "must be above 0",
		replayAll + " --continue T/broker-x:0@1":  "has not read that queue",
		replayAll + " --continue 7":               "no place to continue at",
		replayAll + " --topic nothing":            "nothing",
		"group replay nobody --from 1h":           "nobody",
		"offset reset G T --as-of 1h --to latest": "cannot be used together",
		"offset reset G T --as-of +1h":            "in the future",
		"offset reset copy T --as-of 1h":          "has no history",
	} {
		if got := runAt(t, r.cluster, line); got.code == exitOK || !strings.Contains(got.err, want) {
			t.Errorf("goddard %s: %+v, want a failure with %q", line, got, want)
		}
	}
}

func TestReplayNeedsTheRightToConsumeAndIsAudited(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	g.do("topic create orders -q 1")
	g.do("group create billing")
	g.do("produce orders first")
	shop := g.keys("acl grant shop --consume orders --group billing")
	c, err := client.NewSimpleConsumer("billing", "orders", client.NameServers(g.says["name server"]),
		client.SignWith(client.Credentials(shop)), client.StartAt(client.Beginning()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	receive := func(what string) {
		testrun.Eventually(t, what+" arrives", func() bool {
			batch, _ := c.Receive(t.Context(), 1, time.Minute)
			return len(batch) == 1 && string(batch[0].Body) == "first" && c.Ack(t.Context(), batch[0]) == nil
		})
	}
	receive("the message")

	const replay = "group replay billing --from 1h"
	viewer := g.keys("user create viewer --role viewer")
	g.expect(viewer, replay+" --dry-run", true, "consumes again: 1")
	g.expect(viewer, replay, false, "Sub on the group")
	g.do("acl grant shop --resource Cluster:* --action Get")
	g.do("acl grant shop --resource Group:* --action List")
	g.expect(shop, replay, true, "1 message replayed")
	receive("the copy")
	g.expect(g.admin, "audit --user shop", true, "replay group")
}
