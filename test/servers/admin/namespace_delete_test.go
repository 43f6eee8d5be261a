// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package admin_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// teams is a cluster with light message queues, and the options of its clients.
type teams struct {
	numbered
	options client.Option
}

func withTeams(t *testing.T, test func(c teams)) {
	t.Parallel()
	virtual.Run(t, "fixed roles", func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Brokers: 2, Slaves: 1, Broker: func(c *broker.Config) {
			c.Store.LMQ.Enable = true
			c.Store.LMQ.Dispatch = true
		}})
		test(teams{numbered{T: t, a: open(t, c.NameServerText())}, client.Options(client.NameServers(c.NameServerText()), client.Dialer(testport.Dialer(t)))})
	})
	virtual.Run(t, "controllers", func(t *testing.T) {
		c, _ := startTeams(t)
		test(c)
	})
}

func startTeams(t *testing.T, flags ...string) (teams, *testsite.Site) {
	site := testsite.New(t)
	args := "server --console=false --set mappedFileSizeCommitLog=16777216 --set enableLmq=true --set enableMultiDispatch=true"
	site.StartCluster(3, append(strings.Fields(args), flags...)...)
	dial := site.Process("10.7.2.1").Dial
	a, err := admin.New(admin.Config{NameServers: site.NameServers(), Dial: dial})
	c := teams{numbered{T: t, a: a}, client.Options(client.NameServers(site.NameServers()...), client.Dialer(dial))}
	c.must(err)
	t.Cleanup(func() { _ = a.Close() })
	return c, site
}

func (c teams) createTopic(name string) {
	cfg := protocol.NewTopicConfig(name)
	cfg.ReadQueueNums, cfg.WriteQueueNums = 1, 1
	_, err := topicadmin.SetTopic(c.Context(), c.a, whole, cfg)
	c.must(err)
}

func (c teams) createGroup(name string, attributes map[string]string) {
	cfg := protocol.NewSubscriptionGroupConfig(name)
	cfg.Attributes = attributes
	_, err := groupadmin.SetGroup(c.Context(), c.a, whole, cfg)
	c.must(err)
}

func (c teams) producer() *client.Producer {
	p, err := client.NewProducer(c.options, client.CheckTransaction(func(context.Context, *client.Received) (bool, error) {
		return false, client.ErrUndecided
	}))
	c.must(err)
	c.Cleanup(func() { _ = p.Close() })
	return p
}

// consume starts a member that gives the same answer to each message.
func (c teams) consume(group, topic string, answer error) *client.Consumer {
	member, err := client.NewConsumer(group, c.options, client.StartAt(client.Beginning()),
		client.Subscribe(topic, client.Filter{}, func(context.Context, *client.Received) error { return answer }))
	c.must(err)
	c.Cleanup(func() { _ = member.Close() })
	c.must(member.Start(c.Context()))
	return member
}

// settle gives a namespace objects of each kind.
func (c teams) settle(name string) {
	ctx, topic := c.Context(), name+"%clips"
	c.createTopic(topic)
	c.createGroup(name+"%cut", nil)
	c.createGroup(name+"%canary", map[string]string{"+" + protocol.AttrLaneOf: name + "%cut", "+" + protocol.AttrLanePercent: "50"})
	p := c.producer()
	for _, m := range []*client.Message{{}, {Delivery: client.Level(18)}, {Delivery: client.After(time.Hour)}} {
		m.Topic, m.Body = topic, []byte("clip")
		_, err := p.Send(ctx, m)
		c.must(err)
	}
	if sent, err := p.SendInTransaction(ctx, &client.Message{Topic: topic, Body: []byte("clip")}, func(context.Context) error {
		return client.ErrUndecided
	}); sent.ID == "" {
		c.Fatal(err)
	}
	masters, err := c.a.Masters(ctx, whole)
	c.must(err)
	send := &protocol.SendRequest{ProducerGroup: []byte("P"), Topic: []byte(topic), DefaultTopic: []byte{}}
	send.Properties = message.AppendProperty(nil, "INNER_MULTI_DISPATCH", "%LMQ%"+name+"%inbox")
	_, err = c.a.Ask(ctx, masters[0].Addr, &remoting.Command{Code: protocol.SendMessageV2, Header: send, Body: []byte("clip")})
	c.must(err)
	c.must(groupadmin.Commit(ctx, c.a, masters[0], "%LMQ%"+name+"%phone", "%LMQ%"+name+"%inbox", 0, 0))

	// A deleted group leaves its dead letters and its offsets behind.
	member := c.consume(name+"%gone", topic, client.DeadLetter(errors.New("no codec")))
	time.Sleep(10 * time.Second)
	c.must(member.Close())
	_, err = groupadmin.DeleteGroup(ctx, c.a, whole, name+"%gone", false)
	c.must(err)
	_, err = accessadmin.LimitNamespace(ctx, c.a, whole, protocol.LimitNamespaceHeader{Namespace: name, Topics: new(int64(77))})
	c.must(err)
}

// holdings returns the objects and the counts of a namespace as text.
func (c teams) holdings(name string) string {
	h, err := accessadmin.ReadHoldings(c.Context(), c.a, whole, name)
	c.must(err)
	var stored, dead, timed, transactions int64
	for _, at := range h.Contents {
		stored += at.Messages.Stored
		dead += at.Messages.DeadLetters
		timed += at.Messages.Timed
		transactions += at.Messages.Transactions
	}
	limits, err := accessadmin.Namespaces(c.Context(), c.a, whole, name)
	c.must(err)
	return fmt.Sprintf("%v %v %v: %d stored, %d dead, %d timed, %d open, limit %d",
		h.Topics(), h.LightQueues(), h.Groups(), stored, dead, timed, transactions, limits[0].Limits.Topics)
}

const noHoldings = "[] [] []: 0 stored, 0 dead, 0 timed, 0 open, limit 0"

func (c teams) deleteNamespace(ctx context.Context, name string) error {
	p, err := change.Make(ctx, c.a, whole, &change.DeleteNamespace{Namespace: name}, change.Yes)
	if err == nil {
		_, err = p.Apply(ctx)
	}
	return err
}

func TestDeletedNamespaceLeavesNothingAndSparesOthers(t *testing.T) {
	withTeams(t, func(c teams) {
		before := map[string]string{}
		for _, name := range []string{"media", "Media", "media2", "my_media"} {
			c.settle(name)
			before[name] = c.holdings(name)
		}
		const want = "[%DLQ%media%gone %RETRY%media%canary %RETRY%media%cut media%clips] [%LMQ%media%inbox] " +
			"[media%canary %LMQ%media%phone media%cut media%gone]: 4 stored, 2 dead, 2 timed, 1 open, limit 77"
		if before["media"] != want {
			c.Errorf("the team has %s, want %s", before["media"], want)
		}
		c.createTopic("media")
		delete(before, "media")

		// The team's clients still run, and would create their topic and group again.
		c.consume("media%cut", "media%clips", errors.New("try again"))
		ctx, stop := context.WithCancel(c.Context())
		defer stop()
		p := c.producer()
		go func() {
			for ticks := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-ticks {
				_, _ = p.Send(ctx, &client.Message{Topic: "media%clips", Body: []byte("late")}) // It fails after the deletion.
			}
		}()
		time.Sleep(3 * time.Second)
		c.must(c.deleteNamespace(ctx, "media"))
		time.Sleep(70 * time.Second)
		stop()
		time.Sleep(time.Second)

		if got := c.holdings("media"); got != noHoldings {
			c.Errorf("the deletion has left %s", got)
		}
		routed, err := topicadmin.Topics(c.Context(), c.a)
		c.must(err)
		isOwn := func(topic string) bool { return protocol.NamespaceOf(topic) == "media" }
		if slices.ContainsFunc(routed, isOwn) || !slices.Contains(routed, "media") {
			c.Errorf("the name servers have %v", routed)
		}
		for name, want := range before {
			if got := c.holdings(name); got != want {
				c.Errorf("namespace %s had %s, and has %s", name, want, got)
			}
		}
		c.must(c.deleteNamespace(c.Context(), "media"))

		c.createTopic("media%new")
		_, err = c.producer().Send(c.Context(), &client.Message{Topic: "media%auto", Body: []byte("clip")})
		c.must(err)
	})
}

func TestInterruptedDeletionOfANamespaceIsFinishedByTheNext(t *testing.T) {
	withTeams(t, func(c teams) {
		c.settle("media")
		masters, err := c.a.Masters(c.Context(), whole)
		c.must(err)
		for _, b := range masters {
			begin := header.Of(&protocol.DeleteNamespaceHeader{Namespace: "media"})
			_, err = c.a.Ask(c.Context(), b.Addr, &remoting.Command{Code: protocol.DeleteNamespace, Header: begin})
			c.must(err)
		}
		_, err = topicadmin.DeleteTopic(c.Context(), c.a, whole, "media%clips")
		c.must(err)
		_, err = c.producer().Send(c.Context(), &client.Message{Topic: "media%clips", Body: []byte("late")})
		if err == nil || !strings.Contains(err.Error(), "is being deleted") {
			c.Errorf("a send during the deletion: %v", err)
		}
		c.must(c.deleteNamespace(c.Context(), "media"))
		if got := c.holdings("media"); got != noHoldings {
			c.Errorf("the deletion has left %s", got)
		}
	})
}

func TestNamespaceIsNotDeletedWithoutABrokerGroup(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c, site := startTeams(t, "--replicas", "1")
		c.createTopic("media%clips")
		site.Servers[2].Stop()
		time.Sleep(time.Minute)
		err := c.deleteNamespace(t.Context(), "media")
		if _, missing := c.a.TopicRoute(t.Context(), "media%clips"); err == nil || !strings.Contains(err.Error(), "broker-") || missing != nil {
			t.Errorf("the deletion returns %v, and the route %v", err, missing)
		}
	})
}

func TestAnswerCoversOnlyTheShownNamespace(t *testing.T) {
	withTeams(t, func(c teams) {
		c.createTopic("media%clips")
		p := c.producer()
		for situation, between := range map[string]func(){
			"a new topic": func() { c.createTopic("media%more") },
			"a new group": func() { c.createGroup("media%cut", nil) },
			"a new message": func() {
				_, err := p.Send(c.Context(), &client.Message{Topic: "media%clips", Body: []byte("clip")})
				c.must(err)
			},
			"a later topic": func() {
				_, err := topicadmin.DeleteTopic(c.Context(), c.a, whole, "media%clips")
				c.must(err)
				c.createTopic("media%clips")
			},
		} {
			plan, err := change.Make(c.Context(), c.a, whole, &change.DeleteNamespace{Namespace: "media"}, change.Answer{})
			c.must(err)
			between()
			c.must(plan.Accept(c.Context()))
			if plan.Check() == nil {
				c.Errorf("the answer covers %s", situation)
			}
			c.must(plan.Accept(c.Context()))
			c.must(plan.Check())
		}
	})
}
