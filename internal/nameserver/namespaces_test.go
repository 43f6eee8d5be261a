// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestNamespacesFollowTheBrokers(t *testing.T) {
	t.Parallel()
	table := newRouteTable()
	register := func(name string, id int64, addr string, enabled bool) {
		t.Helper()
		topics := map[string]*protocol.TopicConfig{}
		for _, topic := range []string{"test%everywhere", "test%at-" + name} {
			topics[topic] = protocol.NewTopicConfig(topic)
		}
		body := &protocol.RegisterBrokerBody{Topics: protocol.TopicConfigWrapper{TopicConfigTable: topics}}
		r := &registration{cluster: "c", name: name, id: id, addr: addr, body: body, namespaces: enabled}
		if _, err := table.register(r, false, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(want namespace.Mode, refused ...string) {
		t.Helper()
		var got []string
		for _, topic := range []string{"test%at-a", "test%at-b", "test%everywhere"} {
			if table.checkNamespaces(topic) != nil {
				got = append(got, topic)
			}
		}
		if mode := table.namespaceMode(); mode != want || strings.Join(got, " ") != strings.Join(refused, " ") {
			t.Errorf("mode %d, and no routes for %q; want %d and %q", mode, got, want, refused)
		}
	}
	expect(namespace.Unknown)
	if _, err := table.namespaceSetting(""); err == nil {
		t.Error("a name server without brokers reports their setting")
	}
	register("a", 0, "a:1", false)
	expect(namespace.Off, "test%at-a", "test%everywhere")
	register("b", 0, "b:1", true)
	expect(namespace.On, "test%at-a", "test%everywhere")
	if table.namespaceModeOf("c") != namespace.On || table.namespaceModeOf("other") != namespace.Off {
		t.Error("namespaces are not on in exactly the cluster of the broker that has them")
	}
	register("a", 0, "a:1", true)
	expect(namespace.On)
	register("b", 1, "b:2", false) // a replica of an earlier release
	expect(namespace.On, "test%at-b", "test%everywhere")
}
