// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (p *popper) skipExt(offset, count int64, more ext) ext {
	e := ext{"group": p.groupName, "topic": p.topicName, "queueId": 0, "offset": offset, "count": count}
	maps.Copy(e, more)
	return e
}

func (p *popper) skip(code int32, offset, count int64, more ext) (r protocol.SkipResult) {
	p.Helper()
	p.success(code, p.skipExt(offset, count, more)).decode(&r)
	return r
}

func TestSkipKeepsAcknowledgedMessages(t *testing.T) {
	t.Parallel()
	p := start(t).byKey("a1 b1 c1 a2 c2")
	p.gets("a1")
	p.ack(p.gets("b1")...)
	p.gets("c1")
	if got, want := p.skip(protocol.PreviewSkip, protocol.NextUnfinished, 2, nil), (protocol.SkipResult{Pops: true, End: 3, Skipped: 2, After: 3}); got != want {
		t.Errorf("preview %+v, want %+v", got, want)
	}
	if got := p.skip(protocol.PreviewSkip, 1, 1, nil); got.Skipped != 0 {
		t.Errorf("naming an acknowledged message skips another one: %+v", got)
	}
	for _, want := range []int64{1, 0} { // the second request repeats the first
		if got := p.skip(protocol.SkipMessages, 2, 1, ext{"deadLetter": true}); got.Skipped != want || got.After != 0 {
			t.Errorf("skip %+v, want %d skipped", got, want)
		}
	}
	if dead := p.pull(protocol.DeadLetterTopic(p.groupName), protocol.GroupTools, 0, nil).records(); len(dead) != 1 || string(dead[0].Body) != "c1" {
		t.Errorf("%d dead letters, want c1", len(dead))
	}
	p.ack(p.gets("c2")...)
	p.skip(protocol.SkipMessages, 0, 1, nil)
	p = p.at(p.afterCrash())
	p.ack(p.gets("a2")...)
	p.gets("")
	p.hasOffset(5)
}

func TestSkipBeyondTheCursor(t *testing.T) {
	t.Parallel()
	p := start(t).popper()
	p.sends("a b c d e")
	p.ack(p.gets("a b")[1])
	for _, bad := range []ext{p.skipExt(-1, 1, nil), p.skipExt(0, 0, nil), p.skipExt(0, 2, ext{"deadLetter": true}), p.skipExt(0, 1, ext{"copyOnly": true})} {
		if a := p.call(protocol.SkipMessages, bad); a.Code != protocol.InvalidParameter {
			t.Errorf("%v: code %d", bad, a.Code)
		}
	}
	if got := p.skip(protocol.SkipMessages, 3, 1<<63-1, nil); got.Skipped != 0 {
		t.Errorf("a skip has passed over c: %+v", got)
	}
	p.skip(protocol.SkipMessages, 0, p.skip(protocol.PreviewSkip, protocol.NextUnfinished, 3, nil).End, nil)
	p.gets("e")
	p.hasOffset(4)
}

func TestBlockingMessageWithAFullLookAhead(t *testing.T) {
	t.Parallel()
	p := start(t, checkAtOnce, func(c *broker.Config) { c.Pop.LookAhead = 2 }).byKey("a1 a2 a3 b1 c1 d1")
	p.hide(p.gets("a1")[0], 0)
	a := p.gets("a1")[0]
	p.gets("")
	p.hide(a, longInvisible, ext{"holder": "pusher"})
	p = p.at(p.afterCrash()) // the holder is stored
	p.gets("")
	p.join(p.dial(nil), "pusher", p.groupName, protocol.Clustering, subscription(t, p.topicName, "*", 1))
	want := []protocol.BlockingMessage{{Deliveries: 2, Client: "pusher", Waiting: 2, Beyond: 3}}
	p.until("the message is the only fault", func() bool {
		all := p.faults(p.groupName)
		return len(all) == 1 && slices.Equal(all[0].Blocking, want) && all[0].Waiting == 5 && strings.Contains(all[0].Text, "look-ahead is full")
	})
	if got := p.gauge("goddard_consumer_group_faults", "consumer_group", p.groupName); got != 1 {
		t.Errorf("the metric of the group is %v", got)
	}
	if got := p.skip(protocol.SkipMessages, 0, 1, nil); got.Holder != "pusher" {
		t.Errorf("the skip does not name the holder: %+v", got)
	}
}

func TestPullIsFilteredByItsOwnMember(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Filter.RolloutTimeout = 0 })
	topic, g := r.topic(), r.group()
	for _, tag := range []string{"A", "B", "C"} {
		r.send(topic, tag, props(message.PropTags+"="+tag))
	}
	r.readable(topic, 0, 3)
	gets := func(c *remoting.Conn, kind, want string) {
		t.Helper()
		got := ""
		for _, m := range r.ask(c, protocol.PullMessage, pullExt(topic, g, 0, ext{"sysFlag": 0, "subscription": "", "expressionType": kind})).records() {
			got += string(m.Body)
		}
		if got != want {
			t.Errorf("pulled %q, want %q", got, want)
		}
	}
	const version = 1_700_000_000_000
	old, added, sql := r.dial(nil), r.dial(nil), r.dial(nil)
	r.join(old, "old", g, protocol.Clustering, subscription(t, topic, "A", version+9)) // each rebalance raises the version
	r.join(added, "new", g, protocol.Clustering, subscription(t, topic, "A", version))
	r.join(added, "new", g, protocol.Clustering, subscription(t, topic, "A || B", version+1))
	gets(added, "TAG", "AB")
	gets(old, "TAG", "A")
	gets(r.dial(nil), "TAG", "ABC") // before its first heartbeat, a client filters by itself
	r.join(sql, "sql", g, protocol.Clustering, &protocol.SubscriptionData{Topic: topic, ExpressionType: "SQL92", SubString: "TAGS = 'C'", SubVersion: version})
	gets(sql, "SQL92", "C")
}

func TestHoldersWaitForTheEndOfAnUpgrade(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.topic()
	r.stop()
	r.noError(os.Remove(filepath.Join(r.cfg.Store.Root, "config", "upgrade.json"))) // as in the directory of an earlier release
	p := startWith(t, r.cfg).byKey("a1")
	p.hide(p.gets("a1")[0], longInvisible, ext{"holder": "pusher"})
	if got := p.skip(protocol.SkipMessages, 0, 1, nil); got.Holder != "" || p.Probe().Format.Allows(dataformat.Full) {
		t.Errorf("the holder is %q, and the format %d", got.Holder, p.Probe().Format.Stored())
	}
}
