// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// popGroup is the group workers. Of the messages a to d in queue 1 of the topic jobs, it has a in flight, and has acknowledged b and c.
type popGroup struct {
	*client.SimpleConsumer
	t       *testing.T
	ctx     context.Context
	cluster *testcluster.Cluster
	a       *client.Received
}

func startPopGroup(t *testing.T) *popGroup {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	g := &popGroup{t: t, ctx: ctx, cluster: testcluster.Start(t, testcluster.Config{})}
	must(t, g.cluster, "", "topic", "create", "jobs", "--queues", "2")
	must(t, g.cluster, "", "produce", "jobs", "a", "b", "c", "d", "--queue", "broker-a:1")
	var err error
	g.SimpleConsumer, err = client.NewSimpleConsumer("workers", "jobs", client.NameServers(g.cluster.NameServerText()),
		client.StartAt(client.Beginning()), client.CallTimeout(patience))
	g.must(err)
	t.Cleanup(func() { _ = g.Close() })
	g.a = g.receives("a")
	g.must(errors.Join(g.Ack(ctx, g.receives("b")), g.Ack(ctx, g.receives("c"))))
	return g
}

func (g *popGroup) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

func (g *popGroup) receives(body string) *client.Received {
	g.t.Helper()
	messages, err := g.Receive(g.ctx, 1, time.Hour)
	g.must(err)
	if got := string(messages[0].Body); got != body {
		g.t.Fatalf("received %s, want %s", got, body)
	}
	return messages[0]
}

// until repeats a command until it prints a text.
func (g *popGroup) until(args, text string) {
	g.t.Helper()
	var out string
	printed := testrun.Poll(testrun.Patience, func() bool {
		out = must(g.t, g.cluster, "", strings.Fields(args)...)
		return strings.Contains(out, text)
	})
	if !printed {
		g.t.Fatalf("goddard %s prints %q, want %q", args, out, text)
	}
}

func TestLagAndResetOfPopGroup(t *testing.T) {
	t.Parallel()
	g := startPopGroup(t)
	g.until("group describe workers", "1 member")
	for _, s := range []invocation{
		{"acknowledged messages are no lag", "group describe workers", exitOK,
			`Group workers: 1 member, CLUSTERING, 2 messages behind, 1 in flight\n.*  ok\n.*LAST CONSUMED  IN FLIGHT\n.*jobs  broker-a  1  0  4  2  .*  1\n`, ""},
		{"as JSON", "group describe workers -o json", exitOK, `.*"queue":1,"offset":0,"next":4,"lag":2,"inFlight":1}\],"lag":2,"inFlight":1}\n`, ""},
		{"in the list", "group list -l", exitOK, `GROUP  MEMBERS  LAG  WAITING  CONSUMED/S  IN FLIGHT\nworkers  1  2  \S+  \S+  1\n`, ""},
		{"the list as JSON", "group list -l -o json", exitOK, `{"group":"workers","members":1,"lag":2,.*,"inFlight":1}\n`, ""},
		{"before a deletion", "group delete workers --dry-run", exitOK, `.*group workers loses 2 unread messages of topic jobs\n.*`, ""},
		{"what skipping would do", "offset skip workers jobs --dry-run", exitOK, `.*0 messages consumed again, 2 messages skipped\ndry run: nothing was changed\n`, ""},
		{"a reset to the offset that the group has", "offset reset workers jobs --to beginning", exitOK, `.*2 messages consumed again, 0 messages skipped\n.*`, ""},
	} {
		s.run(t, g.cluster, "")
	}
	g.receives("a")
	g.receives("b")
	must(t, g.cluster, "", "offset", "skip", "workers", "jobs", "--yes")
	g.until("group describe workers", " 0 messages behind")
	must(t, g.cluster, "", "produce", "jobs", "e")
	g.receives("e")
}

func TestSkipIncludesRetriesOfPopGroup(t *testing.T) {
	t.Parallel()
	g := startPopGroup(t)
	g.must(g.ChangeInvisible(g.ctx, g.a, time.Millisecond))
	g.until("group describe workers", "%RETRY%workers_jobs")
	g.until("offset skip workers jobs --dry-run", " 2 messages skipped")
	must(t, g.cluster, "", "offset", "skip", "workers", "jobs", "--yes")
	g.until("group describe workers", " 0 messages behind")
	must(t, g.cluster, "", "produce", "jobs", "e")
	g.receives("e")
}
