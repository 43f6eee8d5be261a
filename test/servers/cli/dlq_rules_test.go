// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestResendsOfTheSameDeadLettersExcludeEachOther(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	deadLetters(t, c, 3)
	const resend = "dlq resend billing --to-topic "
	meanwhile := &watched{text: "resent to orders", found: sync.OnceFunc(func() {
		wantCommand(t, c, resend+"--all", exitFailed, "another resend of these messages is running")
		wantCommand(t, c, resend+"--key 2", exitFailed, "to continue: ")
		wantCommand(t, c, resend+"--all --dry-run", exitOK, " would be resent")
		wantCommand(t, c, resend+"--key 0", exitOK, "1 dead letter resent")
	})}
	args := against(c, strings.Fields(resend+"--from broker-a:0@1"))
	if code := cli.Run(t.Context(), args, strings.NewReader(""), meanwhile, io.Discard); code != exitOK {
		t.Errorf("the first resend: exit code %d", code)
	}
	if got := bodies(t, c, "orders"); strings.Join(got, " ") != "m0 m0 m1 m1 m2 m2" {
		t.Errorf("the topic has %q, want each twice", got)
	}
	for selection, count := range map[string]string{"--all": "3 dead letters", "--key 1": "1 dead letter", "--offset 0@1": "1 dead letter"} {
		later := run(t, c, "", strings.Fields(resend+selection)...)
		if !strings.Contains(later.out, "0 dead letters resent") || !strings.Contains(later.err, count+" left out") {
			t.Errorf("%s must leave out what was resent: %+v", selection, later)
		}
		wantCommand(t, c, resend+selection+" --again", exitOK, count+" resent")
	}
}

func TestResendAndExportWhileABrokerGroupIsStopped(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	deadLetters(t, c, 4)
	const absent = "no broker of broker-b runs"
	c.Brokers[1].Stop()
	testrun.Eventually(t, "the group is missed", func() bool { return strings.Contains(run(t, c, "", "group", "list").err, absent) })
	const resend = "dlq resend billing --all --to-group --again"
	for line, done := range map[string]string{resend: "2 dead letters resent", "topic export orders": `"body":"m`} {
		got := run(t, c, "", strings.Fields(line)...)
		if got.code != exitFailed || !strings.Contains(got.out, done) || !strings.Contains(got.err, absent+": start") {
			t.Errorf("%s: %+v", line, got)
		}
		wantCommand(t, c, line+" --broker broker-a", exitOK, done)
	}
	wantCommand(t, c, "topic export orders --queue broker-a:0", exitOK, "exported 2 messages")
	wantCommand(t, c, "dlq resend billing --to-group --offset broker-a:0@0 --again", exitOK, "1 dead letter resent")
	c.Brokers[1].Start()
	wantCommand(t, c, resend+" --broker broker-b", exitOK, "2 dead letters resent")
}

// Java's orderly consumer sends its dead letters to any broker group.
func TestMessageWithADeadLetterAtAnotherBrokerGroup(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	must(t, c, "", "topic", "create", "orders", "--queues", "1")
	must(t, c, "", "group", "create", "billing")
	a, err := admin.New(admin.Config{NameServers: []string{c.NameServerText()}, Timeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	properties := message.AppendProperties(nil, map[string]string{
		message.PropUniqueKey: message.NewUniqueID(), message.PropKeys: "k", message.PropRetryTopic: "orders",
	})
	send := func(broker int, topic string, failures int32) {
		h := &protocol.SendRequest{
			ProducerGroup: []byte("P"), Topic: []byte(topic), DefaultTopic: []byte(topic), Properties: properties, ReconsumeTimes: failures,
		}
		req := &remoting.Command{Code: protocol.SendMessageV2, Header: h, Body: []byte("m")}
		if _, err := a.Ask(t.Context(), c.Brokers[broker].Addr, req); err != nil {
			t.Fatal(err)
		}
	}
	consume := func() { wantCommand(t, c, "consume orders --group billing --from beginning --max 1", exitOK, "m") }
	shows := func(status string) {
		t.Helper()
		testrun.Eventually(t, status, func() bool {
			got := run(t, c, "", strings.Fields("message get --key k --topic orders --groups -o json")...)
			return strings.Contains(got.out, `"status":"`+status+`"`)
		})
	}
	send(0, "orders", 0)
	consume()
	shows(protocol.StatusPassed)
	send(1, protocol.RetryTopic("billing"), 100)
	shows(protocol.StatusDeadLetter)
	must(t, c, "", "dlq", "resend", "billing", "--all", "--to-group")
	shows(protocol.StatusWaiting)
	consume()
	shows(protocol.StatusPassed)
}
