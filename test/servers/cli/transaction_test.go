// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

// pendingTransactions sends n messages m0, m1, ... to a topic in transactions that are never decided, and returns their
// ids.
func pendingTransactions(t *testing.T, c *testcluster.Cluster, group, topic string, n int) []string {
	t.Helper()
	undecided := func(context.Context, *client.Received) (bool, error) { return false, client.ErrUndecided }
	p, err := client.NewProducer(client.NameServers(c.NameServerText()), client.SendTimeout(patience), client.ProducerGroup(group), client.CheckTransaction(undecided))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	var ids []string
	for i := range n {
		r, err := p.SendInTransaction(t.Context(), &client.Message{Topic: topic, Body: fmt.Appendf(nil, "m%d", i), Keys: []string{fmt.Sprint("k", i)}},
			func(context.Context) error { return client.ErrUndecided })
		if r.ID == "" {
			t.Fatal(err)
		}
		ids = append(ids, r.ID)
	}
	return ids
}

// step is a command of a scenario.
type step struct {
	situation string
	args      string
	out       []string // parts of the output; nil: none
	err       string   // part of the error; "": success
}

func runSteps(t *testing.T, c *testcluster.Cluster, steps []step) {
	t.Helper()
	for _, s := range steps {
		got := run(t, c, "", strings.Fields(s.args)...)
		if (got.code == exitOK) != (s.err == "") || !strings.Contains(got.err, s.err) || s.err == "" && got.err != "" {
			t.Errorf("%s: exit code %d, error %q, want %q", s.situation, got.code, got.err, s.err)
		}
		for _, part := range s.out {
			if !strings.Contains(got.out, part) {
				t.Errorf("%s: printed %q, want %q in it", s.situation, got.out, part)
			}
		}
		if len(s.out) == 0 && got.out != "" {
			t.Errorf("%s: printed %q", s.situation, got.out)
		}
	}
}

func TestTransactionCommands(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	for _, topic := range []string{"orders", "bills"} {
		must(t, c, "", "topic", "create", topic, "--queues", "1")
	}
	ids := pendingTransactions(t, c, "shop", "orders", 4)
	other := pendingTransactions(t, c, "office", "bills", 1)[0]
	runSteps(t, c, []step{
		{"list", "transaction list", []string{"TRANSACTION ", "TOPIC   GROUP   BROKER    AGE", ids[0] + "  orders  shop    broker-", other + "  bills   office  broker-", "s   0       "}, ""},
		{"list by topic and group as JSON", "transaction list --topic bills --group office -o json",
			[]string{`{"id":"` + other + `","topic":"bills","group":"office","broker":"broker-`, `"checks":0`}, ""},
		{"list with a limit below zero", "transaction list --limit=-1", nil, "--limit=-1: must be at least 0"},
		{"show", "transaction show " + ids[1], []string{"transaction " + ids[1] + "\n  topic     orders\n  group     shop\n  age ", "  keys      k1\n", "\nm1\n"}, ""},
		{"show as JSON", "transaction show " + ids[1] + " -o json", []string{`{"id":"` + ids[1], `"message":{`, `"body":"m1"`}, ""},
		{"show what is not there", "transaction show nothing", nil, "nothing: there is no such pending transaction"},
		{"commit nothing", "transaction commit", nil, "no transaction specified: use an ID or --group"},
		{"commit an id of a group", "transaction commit --group shop " + ids[0], nil, "an ID cannot be used together with --group"},
		{"commit", "transaction commit " + ids[0], []string{ids[0] + "  topic orders  committed\n"}, ""},
		{"commit what has ended", "transaction commit " + ids[0], nil, ids[0] + ": there is no such pending transaction"},
		{"roll back, one that has ended too", "transaction rollback --yes -o json " + ids[1] + " " + ids[0], []string{`{"id":"` + ids[1] + `","topic":"orders","broker":"broker-`, `"done":"rolled back"}`}, ids[0] + ": there is no such"},
		{"commit young ones of a group", "transaction commit --group shop", []string{"no pending transaction is older than 1m0s\n"}, ""},
		{"commit all of a group", "transaction commit --group shop --older-than 0s", []string{ids[2] + "  topic orders  committed\n", ids[3] + "  topic orders  committed\n"}, ""},
		{"list the rest", "transaction list -o json", []string{other}, ""},
	})
	got := bodies(t, c, "orders")
	if slices.Sort(got); strings.Join(got, " ") != "m0 m2 m3" {
		t.Errorf("the topic has %q, want what was committed", got)
	}
}

func TestResumeTransactions(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	do := func(args string) string { return must(t, c, "", strings.Fields(args)...) }
	do("topic create orders --queues 1")
	do("config set transactionTimeOut=1 transactionCheckInterval=100 transactionCheckMax=1 --yes")
	undecided := func(context.Context, *client.Received) (bool, error) { return false, client.ErrUndecided }
	p, err := client.NewProducer(client.NameServers(c.NameServerText()), client.SendTimeout(patience),
		client.ProducerGroup("shop"), client.CheckTransaction(undecided))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	var ids []string
	for range 3 {
		r, _ := p.SendInTransaction(t.Context(), &client.Message{Topic: "orders", Body: []byte("m")},
			func(context.Context) error { return client.ErrUndecided })
		ids = append(ids, r.ID)
	}
	for end := time.Now().Add(patience); strings.Count(do("transaction list --given-up -o json"), "orders") < 3; {
		if time.Now().After(end) {
			t.Fatal("the transactions are not given up")
		}
		time.Sleep(20 * time.Millisecond)
	}
	do("config set transactionCheckMax=1000000")
	do("message resend " + ids[2] + " -t TRANS_CHECK_MAX_TIME_TOPIC")
	runSteps(t, c, []step{
		{"nothing selected", "transaction resume", nil, "use an ID or --group"},
		{"by id", "transaction resume " + ids[0], []string{ids[0] + "  topic orders  resumed"}, ""},
		{"commit", "transaction commit " + ids[0], []string{"committed"}, ""},
		{"again", "transaction resume " + ids[0], nil, "no such given-up transaction"},
		{"resent", "transaction resume " + ids[2], nil, "no such given-up transaction"},
		{"the first that is left", "transaction list --given-up --limit 1", []string{ids[1]}, ""},
		{"by group", "transaction resume --group shop -o json", []string{ids[1], `"done":"resumed"`}, ""},
		{"none is left", "transaction list --given-up -o json", nil, ""},
	})
}
