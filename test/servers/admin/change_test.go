// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package admin_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// plan returns the plan of a change that nobody has answered.
func (c *cluster) plan(what change.Change) *change.Plan {
	c.Helper()
	p, err := change.Make(c.Context(), c.conn, whole, what, change.Answer{})
	c.must(err)
	return p
}

// arrive sends a message to queue 0 of T, in a later millisecond. properties has names and values in turn.
func (c *cluster) arrive(sysFlag int32, properties ...string) {
	c.Helper()
	time.Sleep(time.Millisecond)
	send := &protocol.SendRequest{ProducerGroup: []byte("P"), Topic: []byte("T"), DefaultTopic: []byte{}, SysFlag: sysFlag}
	for i := 0; i < len(properties); i += 2 {
		send.Properties = message.AppendProperty(send.Properties, properties[i], properties[i+1])
	}
	c.ask(&remoting.Command{Code: protocol.SendMessageV2, Header: send, Body: []byte("body")})
}

// items checks the kinds, groups and counts of some items.
func (c *cluster) items(situation string, got []change.Item, want string) {
	c.Helper()
	var texts []string
	for _, item := range got {
		text := fmt.Sprint(item.Kind, " ", item.Group, " ", item.Count)
		if item.IgnoresFilter {
			text += " unfiltered"
		}
		texts = append(texts, strings.Join(strings.Fields(text), " "))
	}
	if all := strings.Join(texts, ", "); all != want {
		c.Errorf("%s: got [%s], want [%s]", situation, all, want)
	}
}

func TestPlansOfDeletions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := start(t)
		ofTopic, ofGroup := &change.DeleteTopic{Topic: "T"}, &change.DeleteGroup{Group: "G", Offsets: true}
		c.items("a topic without a group", c.plan(ofTopic).Lost, "unread 4")

		c.commit(0, 2)
		c.commit(2, 1)
		c.items("a topic with a lag", c.plan(ofTopic).Lost, "unread G 1")
		c.items("a group with a lag", c.plan(ofGroup).Lost, "unread G 1")
		keeping := c.plan(&change.DeleteGroup{Group: "G"})
		c.items("a group that keeps its offsets", keeping.Stays, "unread G 1")
		c.must(keeping.Check())

		c.commit(2, 2)
		c.must(c.plan(ofTopic).Check())
		c.must(c.plan(ofGroup).Check())

		c.arrive(0, message.PropTimerDelaySec, "3600", message.PropUniqueKey, "timed")
		c.arrive(message.TransactionPrepared, message.PropTransaction, "true", "PGROUP", "P", message.PropUniqueKey, "half")
		time.Sleep(time.Second)
		c.items("a topic for which messages wait", c.plan(ofTopic).Lost, "timed 1, transactions 1")
		c.items("its purge", c.plan(&change.Purge{Topic: "T"}).Stays, "timed 1, transactions 1")

		member, err := client.NewConsumer("G", client.NameServers(c.NameServerText()), client.Dialer(testport.Dialer(t)),
			client.Subscribe("T", client.Tags("paid"), func(context.Context, *client.Received) error { return nil }))
		c.must(err)
		t.Cleanup(func() { _ = member.Close() })
		c.must(member.Start(t.Context()))
		time.Sleep(time.Second)
		used := c.plan(ofGroup)
		c.expect("a group with a member", used.Warnings, "in-use", "still connected: 1")
		c.must(used.Check())
		rewind := c.plan(&change.Move{Group: "G", Topic: "T", To: &groupadmin.Position{}})
		c.items("a rewind with a filter", rewind.Effects, "again G 4 unfiltered")
		c.must(rewind.Check())
	})
}

// Even a reset that needs no answer must not skip what arrives between its plan and its execution.
func TestHarmlessResetSkipsNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := start(t)
		c.commit(0, 2)
		c.commit(2, 2)
		p := c.plan(&change.Move{Group: "G", Topic: "T", To: &groupadmin.Position{Latest: true}})
		c.arrive(0)
		_, err := p.Apply(t.Context())
		c.must(err)
		c.items("afterwards", c.plan(&change.DeleteTopic{Topic: "T"}).Lost, "unread G 1")
	})
}

func TestAnswerDoesNotCoverTheRetriesOfALaterGroup(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := start(t)
		create := func() {
			c.commit(0, 2)
			retries := protocol.NewTopicConfig(protocol.RetryTopic("G"))
			c.ask(topicadmin.TopicRequest(retries))
			send := &protocol.SendRequest{ProducerGroup: []byte("P"), Topic: []byte(retries.TopicName), DefaultTopic: []byte{}}
			c.ask(&remoting.Command{Code: protocol.SendMessageV2, Header: send, Body: []byte("body")})
			time.Sleep(time.Second) // for the route
		}
		create()
		p := c.plan(&change.DeleteGroup{Group: "G", Offsets: true})
		c.must(p.Accept(t.Context()))
		_, err := p.Apply(t.Context())
		c.must(err)
		create()
		c.must(p.Accept(t.Context()))
		if p.Check() == nil {
			t.Error("the answer covers the later group")
		}
	})
}

func TestAnswerDoesNotCoverARewind(t *testing.T) {
	t.Parallel()
	for name, what := range map[string]change.Change{
		"skip":           &change.Move{Group: "G", Topic: "T", SkipAll: true},
		"purge":          &change.Purge{Topic: "T"},
		"delete topic":   &change.DeleteTopic{Topic: "T"},
		"delete group":   &change.DeleteGroup{Group: "G", Offsets: true},
		"delete offsets": &change.DeleteOffsets{Group: "G", Topic: "T"},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			c := start(t)
			c.commit(0, 2)
			c.commit(2, 1)
			p := c.plan(what)
			c.commit(0, 0)
			c.must(p.Accept(t.Context()))
			if _, err := p.Apply(t.Context()); err == nil {
				t.Fatal("the change is made, although it loses 3 messages instead of 1")
			}
			c.items("the new plan", p.Lost, "unread G 3")
			c.must(p.Accept(t.Context()))
			_, err := p.Apply(t.Context())
			c.must(err)
		})
	}
}
