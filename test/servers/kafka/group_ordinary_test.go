// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestWhereAGroupStarts(t *testing.T) { virtual.Test(t, testWhereAGroupStarts) }

func testWhereAGroupStarts(t *testing.T) {
	s := cluster(t)
	w := s.dial(0)
	early := w.join("early", "", "orders")
	w.wantCommitted("early", "orders", -1)
	s.run("topic create orders -q 1 --broker broker-a")
	s.fill("orders", 1, 0, 5)
	w.wantCommitted("early", "orders", -1)
	w.wantCommitted("new", "orders", -1)
	w.commit(nil, early, "orders", "stream time", 3)
	if note := *w.committed("early", "orders", 1).Topics[0].Partitions[0].Metadata; note != "stream time" {
		t.Errorf("the metadata is %q", note)
	}
	w.commit(kerr.OffsetMetadataTooLarge, early, "orders", strings.Repeat("x", 4097), 4)
	w.commit(kerr.UnknownTopicOrPartition, early, "missing", "", 4)

	s.run("topic expand orders --queues 2 --broker broker-a")
	s.run("topic expand orders --queues 1 --broker broker-b")
	time.Sleep(time.Second)
	w.wantCommitted("early", "orders", 3, 0, 0)
	w.wantCommitted("new", "orders", -1, -1, -1)
}

func TestCommitsInARecreatedTopic(t *testing.T) { virtual.Test(t, testCommitsInARecreatedTopic) }

func testCommitsInARecreatedTopic(t *testing.T) {
	s := single(t)
	w := s.dial(0)
	s.run("topic create orders -q 1")
	s.fill("orders", 1, 0, 10)
	stale := w.join("running", "", "orders")
	w.commit(nil, stale, "orders", "", 10)
	w.commit(nil, outsider("stopped"), "orders", "", 10)
	w.commit(nil, outsider("flink"), "orders", "", 10)
	r := s.reader("lake", "orders")
	s.await("the old topic is read", func() bool { return w.committed("lake", "orders", 1).Topics[0].Partitions[0].Offset == 10 })

	s.run("topic delete orders --yes")
	s.run("topic create orders -q 1")
	s.fill("orders", 1, 10, 30)
	w.wantCommitted("running", "orders", 0) // A tool's query must not make the old position valid.
	w.commit(kerr.CoordinatorLoadInProgress, stale, "orders", "", 12)
	wantCode(t, "Heartbeat", w.heartbeat(stale), kerr.UnknownMemberID)
	for _, group := range []string{"running", "stopped"} {
		m := w.join(group, "", "orders")
		w.wantCommitted(group, "orders", 0)
		w.commit(nil, m, "orders", "", 4)
		w.wantCommitted(group, "orders", 4)
	}
	w.commit(kerr.OffsetOutOfRange, outsider("flink"), "orders", "", 500)
	w.commit(nil, outsider("flink"), "orders", "", 5)
	w.wantCommitted("flink", "orders", 5)
	s.await("the new topic is read from its start", func() bool { return len(valuesRead(r)) == 30 && s.view("lake").Lag == 0 })
}

func TestFindingsAndTraceOfGroups(t *testing.T) { virtual.Test(t, testFindingsAndTraceOfGroups) }

func testFindingsAndTraceOfGroups(t *testing.T) {
	s := single(t)
	w := s.dial(0)
	s.run("topic create orders -q 1")
	s.fill("orders", 1, 0, 10)
	stuck, gone := w.join("stuck", "", "orders"), w.join("gone", "", "orders")
	for _, m := range []seat{stuck, gone, outsider("flink")} {
		w.commit(nil, m, "orders", "", 2)
		w.commit(nil, m, "orders", "", 4)
	}
	w.leave(gone)
	if lag := s.view("flink").Lag; lag != 6 {
		t.Errorf("the lag is %d", lag)
	}
	for key, want := range map[string]string{"k3": "passed", "k7": "waiting"} {
		if trace := s.run("message trace --topic orders -o json --key", key); strings.Count(trace, `"`+want+`"`) < 3 {
			t.Errorf("the trace of %s:\n%s", key, trace)
		}
	}
	check := func(after time.Duration, group, want string) {
		t.Helper()
		time.Sleep(after)
		output, _ := s.try("", "group", "check", group)
		if !strings.Contains(output, want) {
			t.Errorf("the check of %s lacks %q:\n%s", group, want, output)
		}
	}
	check(90*time.Second, "stuck", "no faults")
	check(time.Minute, "stuck", "client "+stuck.id+" does not get past the message")
	check(0, "gone", "no_members")
	check(0, "flink", "no faults")
	check(15*time.Minute, "flink", "no_members")
}

func TestGroupHasOneProtocol(t *testing.T) { virtual.Test(t, testGroupHasOneProtocol) }

func testGroupHasOneProtocol(t *testing.T) {
	s := cluster(t)
	w := s.dial(0)
	// The classic consumer has no reason to connect to the coordinator.
	group := groupAt("broker-b", "broker-a", "broker-c")
	s.run("topic create orders -q 1 --broker broker-a")
	s.fill("orders", 1, 0, 10)
	ctx, stop := context.WithCancel(cli.WithEnv(t.Context(), s.Env(s.process)))
	defer stop()
	go cli.Run(ctx, []string{"consume", "orders", "--group", group, "-n", s.NameServers()[0]}, nil, io.Discard, io.Discard)
	s.await("the classic consumer has joined", func() bool { return len(s.view(group).Members) == 1 })
	w.wantJoinRefused(kerr.InconsistentGroupProtocol, group)
	w.commit(kerr.InconsistentGroupProtocol, outsider(group), "orders", "", 1)
	w.deleteGroup(kerr.NonEmptyGroup, group)
	stop()
	s.await("no member is left", func() bool { return len(s.view(group).Members) == 0 })
	m := w.join(group, "", "orders")

	a, err := admin.New(admin.Config{NameServers: []string{testsite.Host(0) + ":9876"}, Dial: s.process.Dial})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	masters, err := a.MastersOfTopic(t.Context(), admin.Target{}, "orders")
	if err != nil {
		t.Fatal(err)
	}
	var fields header.Fields
	for pair := range strings.FieldsSeq("topic=orders queueId=0 queueOffset=0 commitOffset=1 maxMsgNums=1 sysFlag=4 subscription=* subVersion=0 " +
		"suspendTimeoutMillis=0 invisibleTime=5000 pollTime=0 initMode=0 consumerGroup=" + group) {
		key, value, _ := strings.Cut(pair, "=")
		fields.Add(key, value)
	}
	fields.Add("bornTime", fmt.Sprint(time.Now().UnixMilli()))
	heartbeat := protocol.HeartbeatData{ClientID: "classic", ConsumerDataSet: []protocol.ConsumerData{{GroupName: group}}}
	relayed := protocol.RelayedConsumers{Consumers: []protocol.RelayedConsumer{{ClientID: "grpc", Group: group}}}
	send := func(code int32, body any) error {
		_, err := a.Ask(t.Context(), masters[0].Addr, &remoting.Command{Code: code, Fields: fields, Body: javajson.Marshal(body, javajson.Bare)})
		return err
	}
	if err := send(protocol.RelayConsumers, relayed); err != nil {
		t.Fatal(err)
	}
	for _, code := range []int32{protocol.HeartBeat, protocol.PullMessage, protocol.PopMessage, protocol.UpdateConsumerOffset} {
		if err := send(code, heartbeat); !errors.Is(err, protocol.ErrOtherProtocol) {
			t.Errorf("%s: %v", protocol.CodeName(code), err)
		}
	}
	if v := s.view(group); len(v.Members) != 1 || v.Members[0].Client != m.id {
		t.Errorf("described as %+v", v)
	}
	began := time.Now()
	output, code := s.try("", "consume", "orders", "--group", group, "--max", "1")
	if took := time.Since(began); code == 0 || took > time.Second || !strings.Contains(output, "stop the Kafka clients of "+group) ||
		strings.Contains(output, "rights") || strings.Contains(output, "acl") {
		t.Errorf("consume has exit code %d after %s: %s", code, took, output)
	}
	w.commit(nil, m, "orders", "", 8)
	w.leave(m)
	if got := s.run("consume orders --max 2 -o body --group", group); got != "8\n9\n" {
		t.Errorf("a classic consumer continues with %q", got)
	}
}

func TestSettingsThatMembersWouldIgnore(t *testing.T) {
	virtual.Test(t, testSettingsThatMembersWouldIgnore)
}

func testSettingsThatMembersWouldIgnore(t *testing.T) {
	s := cluster(t)
	w := s.dial(0)
	s.run("topic create orders -q 1")
	s.fill("orders", 3, 0, 30)
	s.run("group create base paused limited other")
	s.run("group create lane --lane-of base --lane-percent 5")
	s.run("group create all --attribute deliver.to=all")
	s.run("group create disabled --enable=false")
	s.run("group pause paused --member 10.0.0.9")
	s.run("quota set --group limited --messages 10")
	time.Sleep(2 * time.Second)
	for _, group := range []string{"base", "lane", "all", "paused", "limited", "disabled"} {
		w.wantJoinRefused(kerr.InconsistentGroupProtocol, group)
		w.commit(kerr.InconsistentGroupProtocol, outsider(group), "orders", "", 1)
	}

	w.commit(nil, outsider("other"), "orders", "", 1, 1, 1)
	m := w.join("lake", "", "orders")
	w.commit(nil, m, "orders", "", 5, 5, 5)
	for _, line := range []string{
		"group create lake-canary --lane-of lake --lane-percent 5",
		"group update lake --attribute deliver.to=all --force",
		"group pause lake --member " + m.id,
		"quota set --group lake --messages 10",
		"offset reset lake orders --to beginning --yes",
		"offset skip lake orders --yes",
		"offset skip lake orders --queue broker-a:0 --count 1 --yes",
		"offset clone other lake --yes",
	} {
		s.wantRefused(line, "has Kafka clients as members")
	}
	s.wantRefused("group pause lake --member "+m.id, "which would ignore a pause: stop them first")
	s.wantRefused("group update lake --attribute deliver.to=all --force", "which would ignore deliver.to=all: stop them first")
	w.wantCommitted("lake", "orders", 5, 5, 5)
	w.leave(m)
	s.run("offset reset lake orders --to beginning --yes")
	m = w.join("lake", "", "orders")
	w.wantCommitted("lake", "orders", 0, 0, 0)
	w.commit(nil, m, "orders", "", 2, 2, 2)
	w.wantCommitted("lake", "orders", 2, 2, 2)
}

func TestGroupsThatAreNotCreatedByUse(t *testing.T) {
	virtual.Test(t, testGroupsThatAreNotCreatedByUse)
}

func testGroupsThatAreNotCreatedByUse(t *testing.T) {
	s := single(t, "--set", "autoCreateSubscriptionGroup=false")
	s.dial(0).wantJoinRefused(kerr.GroupIDNotFound, "lake")
	s.run("group create lake")
	s.dial(0).join("lake", "", "orders")
}

func TestGroupTools(t *testing.T) { virtual.Test(t, testGroupTools) }

func testGroupTools(t *testing.T) {
	s := cluster(t)
	w := s.dial(0)
	s.run("topic create orders clicks -q 1")
	m := w.join("data.lake", "", "orders")
	w.commit(nil, m, "orders", "", 1, 2)
	w.commit(nil, m, "clicks", "", 3)
	w.commit(nil, outsider("flink"), "clicks", "", 4, 5)
	listed, stable := groups(s.dialAll("tool")), groups(s.dialAll("tool"), "stable")
	if listed != "data.lake:consumer:Stable flink:consumer:Empty" || stable != "data.lake:consumer:Stable" {
		t.Errorf("listed as %q and %q", listed, stable)
	}
	g := w.describeGroup("data.lake")
	if g.Protocol != "range" || g.Members[0].ClientHost != "/10.7.2.1" || len(g.Members[0].MemberAssignment) == 0 {
		t.Errorf("described as %+v", g)
	}
	all := func() (text string) {
		req := &kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "data.lake"}, {Group: "flink"}}}
		for _, g := range ask[*kmsg.OffsetFetchResponse](w, req).Groups {
			wantCode(t, "OffsetFetch", g.ErrorCode, nil)
			for _, topic := range g.Topics {
				for _, p := range topic.Partitions {
					text += fmt.Sprintf("%s/%s/%d=%d ", g.Group, topic.Topic, p.Partition, p.Offset)
				}
			}
		}
		return text
	}
	if got := all(); got != "data.lake/clicks/0=3 data.lake/orders/0=1 data.lake/orders/1=2 flink/clicks/0=4 flink/clicks/1=5 " {
		t.Errorf("all offsets: %s", got)
	}
	w.deleteOffset(kerr.GroupSubscribedToTopic, "data.lake", "orders", 0)
	w.deleteOffset(kerr.GroupIDNotFound, "missing", "orders", 0)
	w.deleteOffset(kerr.UnknownTopicOrPartition, "flink", "clicks", 9)
	w.deleteOffset(nil, "data.lake", "clicks", 0)
	w.deleteOffset(nil, "flink", "clicks", 0)
	if got := all(); got != "data.lake/orders/0=1 data.lake/orders/1=2 flink/clicks/1=5 " {
		t.Errorf("after the deletion: %s", got)
	}
	w.deleteGroup(kerr.NonEmptyGroup, "data.lake")
	w.leave(m)
	w.deleteGroup(nil, "data.lake")
	w.deleteGroup(kerr.GroupIDNotFound, "data.lake")
	w.wantCommitted("data.lake", "orders", -1, -1)
	if gone, empty := w.describeGroup("data.lake").State, w.describeGroup("flink").State; gone != "Dead" || empty != "Empty" {
		t.Errorf("the states are %s and %s", gone, empty)
	}
}

func TestRightsToGroups(t *testing.T) { virtual.Test(t, testRightsToGroups) }

func testRightsToGroups(t *testing.T) {
	s := guarded(t)
	s.run("topic create orders secret blue%orders -q 1")
	s.addUser("lake", "acl grant lake --consume orders --group lake")
	s.addUser("blue", "user confine blue blue")
	root, lake, blue := s.dialAs("root"), s.dialAs("lake"), s.dialAs("blue")
	root.commit(nil, outsider("billing"), "orders", "", 1)
	root.commit(nil, outsider("lake"), "secret", "", 1)

	lake.wantJoinRefused(kerr.GroupAuthorizationFailed, "billing")
	lake.commit(kerr.GroupAuthorizationFailed, outsider("billing"), "orders", "", 9)
	wantCode(t, "OffsetFetch", lake.committed("billing", "orders", 1).ErrorCode, kerr.GroupAuthorizationFailed)
	wantCode(t, "DescribeGroups", lake.describeGroup("billing").ErrorCode, kerr.GroupAuthorizationFailed)
	lake.deleteGroup(kerr.GroupAuthorizationFailed, "lake")
	lake.deleteOffset(kerr.GroupAuthorizationFailed, "lake", "orders", 0)
	m := lake.join("lake", "", "orders")
	lake.commit(nil, m, "orders", "", 2)
	root.commit(kerr.UnknownMemberID, outsider("lake"), "orders", "", 9, 9, 9) // All three masters know the member.
	lake.commit(kerr.TopicAuthorizationFailed, m, "secret", "", 9)
	if all := ask[*kmsg.OffsetFetchResponse](lake, &kmsg.OffsetFetchRequest{Version: 7, Group: "lake"}); len(all.Topics) != 1 {
		t.Errorf("lake sees the offsets %+v", all.Topics)
	}

	blue.commit(nil, blue.join("billing", "", "orders"), "orders", "", 3)
	root.wantCommitted("billing", "orders", 1)
	ofLake, ofBlue := groups(s.dialAll("lake")), groups(s.dialAll("blue"))
	if ofLake != "lake:consumer:Stable" || ofBlue != "billing:consumer:Stable" {
		t.Errorf("the users see %q and %q", ofLake, ofBlue)
	}
	if v := s.view("blue%billing"); len(v.Members) != 1 {
		t.Errorf("described as %+v", v)
	}
}
