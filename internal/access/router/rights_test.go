// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Each row lists the entries that a request needs. The request must pass with all of them, and be refused if any one
// is missing.
func TestRequestNeedsEachOfItsRights(t *testing.T) {
	t.Parallel()
	orders := allow(auth.Sub, auth.Topic, "orders")
	salaries := allow(auth.Sub, auth.Topic, "salaries")
	billing := allow(auth.Sub, auth.Group, "billing")
	allTopics := allow(auth.Sub, auth.Topic, "")
	named := Rights{Topic: []string{"topic"}, Group: []string{"group"}}
	findOrders := func(k *auth.Check, actions auth.Actions, _ *remoting.Command) {
		k.Need(actions, auth.Topic, []byte("orders"))
	}
	for _, row := range []struct {
		situation string
		access    Access
		rights    Rights
		fields    []string
		needs     []auth.Entry
		text      string
	}{
		{"a topic", Sub.On(Topic), named, []string{"topic=orders", "group=x"}, []auth.Entry{orders}, "Sub on the topic"},
		{"a group", Sub.On(Group), named, []string{"topic=x", "group=billing"}, []auth.Entry{billing}, "Sub on the group"},
		{"both", Sub.On(Topic | Group), named, []string{"topic=orders", "group=billing"},
			[]auth.Entry{orders, billing}, "Sub on the topic and the group"},
		{"a field that occurs twice", Sub.On(Topic), named, []string{"topic=orders", "topic=salaries"},
			[]auth.Entry{orders, salaries}, "Sub on the topic"},
		{"a missing field", Sub.On(Topic), named, nil, []auth.Entry{allTopics}, "Sub on the topic"},
		{"no declared field", Sub.On(Topic), Rights{}, nil, []auth.Entry{allTopics}, "Sub on all topics"},
		{"a stored message", Sub.On(Message), Rights{}, nil, []auth.Entry{allTopics}, "Sub on all topics"},
		{"a message that the handler checks", Sub.On(Message | Group), Rights{Stored: true, Group: named.Group},
			[]string{"group=billing"}, []auth.Entry{billing}, "Sub on the group and the topic of the stored message"},
		{"the cluster", Update.On(Cluster), Rights{Note: "a note"}, nil,
			[]auth.Entry{allow(auth.Update, auth.Cluster, "")}, "Update on the cluster; a note"},
		{"another action that suffices", Get.On(Topic), Rights{Topic: named.Topic, Or: auth.Sub}, []string{"topic=orders"},
			[]auth.Entry{orders}, "Get or Sub on the topic"},
		{"names in the body", Sub.On(Topic | Group), Rights{Find: findOrders}, nil,
			[]auth.Entry{orders}, "Sub on the topic and the group"},
	} {
		route := Route{Code: 1, Access: row.access, Rights: row.rights, Handle: fixed(0, "")}
		if text := route.Needs(); text != row.text {
			t.Errorf("%s: the documentation says %q, want %q", row.situation, text, row.text)
		}
		guard := auth.NewGuard(auth.Config{})
		c := guardedClient{t, serve(t, New(Config{Gate: Gate{Guard: guard}}, []Route{route}), 513).conn}
		try := func(entries []auth.Entry, want string) {
			guard.SetUsers([]auth.User{{Name: "u", Keys: []auth.Key{{Secret: "secret"}}, Entries: entries}})
			c.expect(row.situation, signedBy("u", command(1, row.fields...)), want)
		}
		try(row.needs, "")
		for i := range row.needs {
			try(slices.Delete(slices.Clone(row.needs), i, i+1), refused)
		}
	}
}

func TestCheckNeedsTheRightToAllResources(t *testing.T) {
	t.Parallel()
	g := gateWithUsers(auth.Config{})
	if g.Check(Caller{User: "shop"}, Pub.On(Topic), "X") == nil {
		t.Error("the right to one topic counts for all topics")
	}
	if err := g.Check(Caller{User: "root"}, Pub.On(Topic), "X"); err != nil {
		t.Errorf("an administrator: %v", err)
	}
	if g.Check(Caller{User: "root"}, Internal.On(Cluster), "X") == nil {
		t.Error("an administrator needs no cluster key")
	}
}

func TestOnlyAdministratorsGetSecretKeys(t *testing.T) {
	t.Parallel()
	for _, logOnly := range []bool{false, true} {
		g := gateWithUsers(auth.Config{LogOnly: logOnly})
		g.AllowLocalAdmin = true
		for user, want := range map[string]bool{"": false, "shop": false, "root": true} {
			if err := g.CheckSecretKeys(Caller{User: user}, true, "read the keys"); (err == nil) != want {
				t.Errorf("user %q, log-only %t: %v", user, logOnly, err)
			}
		}
	}
}

// optionalKey is the key of a cluster that admits servers without the key.
type optionalKey struct{ requiredKey }

func (optionalKey) Missing(netip.AddrPort, string) error { return nil }

func TestMissingKeyIsReportedOnlyIfItIsRefused(t *testing.T) {
	t.Parallel()
	for key, want := range map[ClusterKey]int{requiredKey{}: 1, optionalKey{}: 0} {
		reports := 0
		g := Gate{Key: key, OnRefusal: func(auth.Refusal) { reports++ }}
		if err := g.Check(Caller{}, Internal.On(Cluster), "X"); reports != want {
			t.Errorf("%T: %d reports of the result %v, want %d", key, reports, err, want)
		}
	}
}
