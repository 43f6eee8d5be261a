// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// While the brokers of a topic are down, name servers do not know it. Commands must not advise to create it.
func TestTopicIsMissingDuringOutage(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders")
	c.Brokers[0].Stop()
	for _, args := range []string{"consume orders", "consume orders --group billing", "message browse orders"} {
		got := run(t, c, "", strings.Fields(args)...)
		if got.code != exitFailed || !strings.Contains(got.err, "no broker is registered") || strings.Contains(got.err, "topic create") {
			t.Errorf("%s: exit %d, error %q", args, got.code, got.err)
		}
	}
}

func TestLoginSaysThatAServerWaitsForTheOthers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		site := testsite.New(t)
		user := &soloServer{t: t, site: site.Site, clients: site.Process("10.7.2.1")}
		key := filepath.Join(t.TempDir(), "cluster.key")
		if out, code := user.try("", "key", "create", key); code != exitOK {
			t.Fatal(out)
		}
		hosts := testsite.Host(0) + "," + testsite.Host(1) + "," + testsite.Host(2)
		site.Start("server", "--console=false", "--auth", "--join", hosts, "--cluster-key-file", key)
		time.Sleep(10 * time.Second)
		user.says("context login never-saved --cluster-key-file "+key, exitFailed, "waits for all servers of --join")
	})
}

// Addresses of brokers and name servers are easily confused.
func TestCommandsNameServersOfTheWrongRole(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	broker, nameServer := c.Brokers[0].Addr, c.NameServers[0].Addr
	must(t, c, "", "topic", "create", "orders")
	for args, want := range map[string]string{
		"topic list -n " + broker:                     broker + " is a broker, not a name server",
		"topic describe orders -n " + broker:          broker + " is a broker, not a name server",
		"produce orders x -n " + broker:               broker + " is a broker, not a name server",
		"consume orders -n " + broker:                 broker + " is a broker, not a name server",
		"consume orders --group g -n " + broker:       broker + " is a broker, not a name server",
		"bench produce orders -n " + broker:           broker + " is a broker, not a name server",
		"topic describe orders -b " + nameServer:      nameServer + " is a name server, not a broker",
		"bench produce orders --broker " + nameServer: nameServer + " is a name server, not a broker",
		"bench consume orders --broker " + nameServer: nameServer + " is a name server, not a broker",
	} {
		if got := run(t, c, "", strings.Fields(args)...); got.code != exitFailed || !strings.Contains(got.err, want) {
			t.Errorf("%s: exit %d, error %q, want %q", args, got.code, got.err, want)
		}
	}
	if out := must(t, c, "", "topic", "list", "-n", broker+","+nameServer); !strings.Contains(out, "orders") {
		t.Errorf("a broker and a name server: printed %q", out)
	}
}

// Queues with messages that a group has still to consume are removed only by force.
func TestTopicIsNotShrunkOverUnreadMessages(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, unguarded())
	must(t, c, "", "topic", "create", "orders", "--queues", "4")
	for _, queue := range []string{"0", "2", "3", "3"} {
		must(t, c, "", "produce", "orders", "m", "--queue", "broker-a:"+queue)
	}
	const refused = "3 unread messages in 2 queues of topic orders would be lost: use 'goddard topic shrink', which waits until they are consumed, or --force"
	if got := run(t, c, "", "topic", "update", "orders", "--queues", "2"); got.code != exitFailed || !strings.Contains(got.err, refused) || got.out != "" {
		t.Errorf("no group: exit %d, printed %q, stderr %q", got.code, got.out, got.err)
	}
	must(t, c, "", "topic", "update", "orders", "--write-queues", "2")
	must(t, c, "", "consume", "orders", "--group", "billing", "--from", "beginning", "--max", "4")
	must(t, c, "", "topic", "update", "orders", "--queues", "2")

	must(t, c, "", "topic", "update", "orders", "--queues", "4")
	must(t, c, "", "produce", "orders", "m", "--queue", "broker-a:3")
	if got := run(t, c, "", "topic", "update", "orders", "--queues", "3"); got.code != exitFailed || !strings.Contains(got.err, "1 unread message in 1 queue") {
		t.Errorf("a group that is behind: exit %d, stderr %q", got.code, got.err)
	}
	got := run(t, c, "", "topic", "update", "orders", "--queues", "1", "--force")
	if got.code != exitOK || !strings.Contains(got.err, "hides 1 unread message") {
		t.Errorf("by force: exit %d, stderr %q", got.code, got.err)
	}
}
