// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// manyGroups is a cluster with the groups broker-a to broker-f. This file names a group by its last letter.
type manyGroups struct {
	*site
	observer *wire
}

const allSix = "abcdef"

// createOn gives a topic one queue on each of some groups.
func (s manyGroups) createOn(topic, letters string) {
	for _, letter := range letters {
		fields := fmt.Sprintf("topic=%s defaultTopic=TBW102 readQueueNums=1 writeQueueNums=1 perm=6 "+
			"topicFilterType=SINGLE_TAG order=false bname=broker-%c", topic, letter)
		s.observer.want(ok, request(protocol.UpdateAndCreateTopic, fields, ""))
	}
}

// wantAt fails unless exactly the given groups list a client as a consumer or producer of the group with the same name.
func (s manyGroups) wantAt(id, want string) {
	s.t.Helper()
	got := ""
	for _, letter := range allSix {
		fields := fmt.Sprintf("consumerGroup=%s producerGroup=%[1]s bname=broker-%c", id, letter)
		consumers := s.observer.call(request(protocol.GetConsumerListByGroup, fields, ""))
		producers := s.observer.call(request(protocol.GetProducerConnectionList, fields, ""))
		if consumers.Code == ok || producers.Code == ok {
			got += string(letter)
		}
	}
	if got != want {
		s.t.Errorf("%s is a member at the groups %q, want %q", id, got, want)
	}
}

// relays returns the number of connections that the server behind the load balancer has opened to other servers.
func (s manyGroups) relays() int {
	host := s.behind.Load().Host
	return s.Connections(func(from, to string) bool { return from == host && to != host })
}

func consumerBeat(id, group, model string, topics ...string) *remoting.Command {
	var subscriptions []string
	for _, topic := range topics {
		subscriptions = append(subscriptions, `{"topic":"`+topic+`","subString":"*"}`)
	}
	return request(protocol.HeartBeat, "", fmt.Sprintf(`{"clientID":%q,"producerDataSet":[{"groupName":"CLIENT_INNER_PRODUCER"}],
		"consumerDataSet":[{"groupName":%q,"consumeType":"CONSUME_PASSIVELY","messageModel":%q,"subscriptionDataSet":[%s]}]}`,
		id, group, model, strings.Join(subscriptions, ",")))
}

func producerBeat(id string) *remoting.Command {
	return request(protocol.HeartBeat, "", fmt.Sprintf(`{"clientID":%q,"producerDataSet":[{"groupName":%[1]q}]}`, id))
}

// The steps share one cluster, because six servers take long to start.
func TestClientJoinsOnlyTheGroupsThatItNeeds(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		args := strings.Fields("server --console=false --set mappedFileSizeCommitLog=16777216 --set enableNamespaces=true")
		s := manyGroups{site: newSite(t)}
		s.StartCluster(len(allSix), slices.Concat(args, []string{"--listener", outside}, earlyChecks)...)
		s.behind.Store(s.Servers[0])
		time.Sleep(settleTime)
		s.behind.Store(s.masterOf("broker-a"))
		s.observer = s.connect(balancer)
		s.createOn("orders", "def")
		s.createOn("audit", "b")
		s.createOn("red%orders", "c")
		time.Sleep(2 * time.Second)

		s.checkConnections()
		s.checkConsumers()
		s.checkChangedTopics()
		s.checkRequestMode()
		s.checkProducers()
		s.checkGoClient()
		s.checkUnusedConsole()
	})
}

func (s manyGroups) checkConnections() {
	const clients = 20
	each := func(start func(w *wire, id string)) int {
		before := s.relays()
		for i := range clients {
			w := s.connect(balancer)
			defer func() { _ = w.Close() }()
			start(w, fmt.Sprint("idle-", i))
		}
		time.Sleep(2 * time.Second)
		return int(math.Round(float64(s.relays()-before) / clients))
	}
	for name, row := range map[string]struct {
		start func(w *wire, id string)
		want  int
	}{
		"a consumer": {func(w *wire, id string) { w.want(ok, consumerBeat(id, "idle", "CLUSTERING", "orders")) }, 3},
		"a producer": {func(w *wire, id string) {
			w.route("audit")
			w.want(ok, producerBeat(id))
		}, 1},
		"a producer that asks elsewhere for routes": {func(w *wire, id string) { w.want(ok, producerBeat(id)) }, 5},
	} {
		if got := each(row.start); got != row.want {
			s.t.Errorf("%s costs %d connections between servers, want %d", name, got, row.want)
		}
		time.Sleep(time.Second)
	}
}

func (s manyGroups) checkConsumers() {
	// A Java consumer of a new group asks twice for the route of its retry topic.
	first := s.connect(balancer)
	first.route("orders")
	first.want(protocol.TopicNotExist, request(protocol.GetRouteInfoByTopic, "topic=%RETRY%billing", ""))
	if got := first.route("%RETRY%billing"); len(got) != 3 {
		s.t.Errorf("the future retry topic has %d groups, want those of the topic", len(got))
	}
	first.want(ok, consumerBeat("first", "billing", "CLUSTERING", "orders", "%RETRY%billing"))
	s.wantAt("billing", "def")

	// Members with other topics meet at the groups of the retry topic.
	second := s.connect(balancer)
	second.want(ok, consumerBeat("second", "billing", "CLUSTERING", "audit"))
	time.Sleep(3 * time.Second)
	for _, group := range []string{"", "broker-b", "broker-d", "broker-e", "broker-f"} {
		first.want(ok, members(group), "first", "second")
	}
	second.want(ok, members(""), `["first","second"]`)
	first.want(ok, request(protocol.UnregisterClient, "clientID=first consumerGroup=billing", ""))
	second.want(ok, request(protocol.UnregisterClient, "clientID=second consumerGroup=billing", ""))
	s.wantAt("billing", "")

	s.run("group create declared")
	time.Sleep(2 * time.Second)
	s.connect(balancer).want(ok, consumerBeat("id", "declared", "CLUSTERING", "orders"))
	s.wantAt("declared", s.groupsOf("%RETRY%declared", "orders"))

	beat := consumerBeat("id", "billing", "CLUSTERING", "orders")
	beat.Fields.Add("ns", "red")
	s.connect(balancer).want(ok, beat)
	s.wantAt("red%billing", "c")
}

// groupsOf returns the groups that have any of the topics.
func (s manyGroups) groupsOf(topics ...string) string {
	var letters []string
	for _, topic := range topics {
		resp := s.observer.want(ok, request(protocol.GetRouteInfoByTopic, "topic="+topic, ""))
		for _, b := range decode[protocol.TopicRouteData](s.t, resp).BrokerDatas {
			letters = append(letters, strings.TrimPrefix(b.BrokerName, "broker-"))
		}
	}
	slices.Sort(letters)
	return strings.Join(slices.Compact(letters), "")
}

func (s manyGroups) checkChangedTopics() {
	w, beat := s.connect(balancer), consumerBeat("id", "radio", "BROADCASTING", "news")
	w.want(ok, beat)
	s.wantAt("radio", allSix) // the topic is missing
	s.createOn("news", "b")
	for range 3 {
		time.Sleep(21 * time.Second)
		w.want(ok, request(protocol.GetMaxOffset, "topic=news queueId=0 bname=broker-f", ""))
		w.want(ok, beat)
	}
	time.Sleep(time.Second)
	s.wantAt("radio", "bf") // it has used broker-f

	s.createOn("news", "ac")
	time.Sleep(2 * time.Second)
	s.wantAt("radio", "abcf") // without a heartbeat
}

// A group without the topic would answer that the consumer must pull.
func (s manyGroups) checkRequestMode() {
	w := s.connect(balancer)
	s.run("group create poppers")
	w.want(ok, consumerBeat("id", "poppers", "CLUSTERING", "orders"))
	w.want(ok, request(protocol.SetMessageRequestMode, "", `{"consumerGroup":"poppers","topic":"orders","mode":"POP"}`))
	query := `{"clientId":"id","consumerGroup":"poppers","topic":"orders","messageModel":"CLUSTERING","strategyName":"AVG"}`
	w.want(ok, request(protocol.QueryAssignment, "", query), "POP")
}

func (s manyGroups) checkProducers() {
	crashed := s.connect(balancer)
	crashed.want(ok, half("broker-e", "orders"))
	check(s.t, crashed.Close())
	restarted := s.connect(balancer)
	restarted.route("orders")
	restarted.want(ok, producerBeat("shop"))
	s.wantAt("shop", "def")
	if !restarted.gets(protocol.CheckTransactionState, 5*time.Second) {
		s.t.Error("a producer that has sent nothing gets no check")
	}

	restarted.want(ok, sendWith(protocol.SendMessageV2, "broker-d", "orders", "REPLY_TO_CLIENT=shop"))
	reply := sendWith(protocol.SendReplyMessageV2, "broker-b", "audit", "REPLY_TO_CLIENT=shop")
	s.observer.Go(reply, time.Second, func(*remoting.Command, error) {})
	if !restarted.gets(protocol.PushReplyMessageToClient, time.Second) {
		s.t.Error("a request gets no reply from a group that lacks its topic")
	}
	s.wantAt("shop", "def")

	for id, lookup := range map[string]*remoting.Command{
		"lists":    request(protocol.GetBrokerClusterInfo, "", ""),
		"template": request(protocol.GetRouteInfoByTopic, "topic=TBW102", ""),
	} {
		w := s.connect(balancer)
		w.route("audit")
		w.want(ok, lookup)
		w.want(ok, producerBeat(id))
		s.wantAt(id, allSix)
	}
}

func (s manyGroups) checkGoClient() {
	s.createOn("calls", "cd")
	time.Sleep(time.Second)
	p, err := client.NewProducer(s.options(), client.ProducerGroup("callers"))
	check(s.t, err)
	defer p.Close()
	replier, err := client.NewProducer(s.options())
	check(s.t, err)
	defer replier.Close()
	answer := func(ctx context.Context, m *client.Received) error { return replier.Reply(ctx, m, m.Body) }
	c, err := client.NewConsumer("callees", s.options(), client.Subscribe("calls", client.Tags("*"), answer))
	check(s.t, err)
	check(s.t, c.Start(s.t.Context()))
	defer c.Close()
	time.Sleep(3 * time.Second)
	for i := range len(allSix) {
		reply, err := p.Request(s.t.Context(), &client.Message{Topic: "calls", Body: fmt.Append(nil, i)})
		if err != nil || string(reply.Body) != fmt.Sprint(i) {
			s.t.Fatalf("request %d: %v, %v", i, reply, err)
		}
	}
	s.wantAt("callees", "cd")
}

func (s manyGroups) checkUnusedConsole() {
	const host = "10.9.0.2"
	log := slog.New(slog.DiscardHandler)
	a, err := admin.New(admin.Config{NameServers: s.NameServers(), Dial: s.Process(host).Dial})
	check(s.t, err)
	defer func() { _ = a.Close() }()
	history, err := watch.OpenHistory(s.t.TempDir(), log)
	check(s.t, err)
	defer func() { _ = history.Close() }()
	w := watch.NewWatcher(a, history, watch.OpenKnownBrokers(s.t.TempDir(), log), watch.DefaultInterval)
	w.RoundWait = watch.DefaultRoundWait
	ctx, stop := context.WithCancel(s.t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.Run(ctx)
	}()
	defer func() {
		stop()
		<-ended
	}()

	time.Sleep(15 * time.Second)
	if open := s.Connections(virtual.From(host)); open != 0 {
		s.t.Errorf("an unused console has %d connections", open)
	}
	asked := time.Now()
	snaps, err := w.Snapshots(ctx)
	if err != nil || snaps[0].At.Before(asked) || len(snaps[0].Masters()) != len(allSix) {
		s.t.Errorf("the first page after a rest gets no new snapshot of all groups: %v", err)
	}
	time.Sleep(time.Second)
	if open := s.Connections(virtual.From(host)); open < len(allSix) {
		s.t.Errorf("a console in use has only %d connections", open)
	}
}
