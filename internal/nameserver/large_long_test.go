// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package nameserver

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Many topics with long names do not make the lists of topics unreadable.
func TestListsOfTopicsFitIntoAnAnswer(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("reaches a limit of many megabytes")
	}
	s := start(t, nil)
	p := s.dial()
	p.register(protocol.RegisterBrokerRequest{}, 1, "T", "U")
	long := strings.Repeat("x", 240)
	for i := range 2 * protocol.MaxBody / 3 / 240 {
		s.table.registerTopic(fmt.Sprint(long, i), []protocol.QueueData{{BrokerName: "a", Perm: 6}})
		s.table.registerTopic(fmt.Sprint(i, long), []protocol.QueueData{{BrokerName: "a", Perm: 6}})
	}
	for _, code := range []int32{protocol.GetAllTopicListFromNameServer, protocol.GetTopicsByCluster} {
		answer := p.must(code, nil, "cluster", "C")
		if !contains(string(answer.Body), `"T","U"`) || !contains(answer.Remark, "entries are left out") {
			t.Errorf("%s: %d bytes, %q", protocol.CodeName(code), len(answer.Body), answer.Remark)
		}
	}
}

func TestLargeKeyValueSettings(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("reaches a limit of many megabytes")
	}
	s := start(t, nil)
	p := s.dial()
	put := func(namespace, key, value string) *remoting.Command {
		return p.call(protocol.PutKVConfig, nil, "namespace", namespace, "key", key, "value", value)
	}
	const order = protocol.NamespaceOrderTopics
	for _, row := range []struct {
		what, namespace, key, value, remark string
	}{
		{"the queues of an ordered topic on 1,000 brokers", order, "T", strings.Repeat("broker-00000:16;", 1000), ""},
		{"9 MB", order, "U", strings.Repeat("x", 9_000_000), "at most 65536 are allowed"},
		{"9 MB in another namespace", "N", "U", strings.Repeat("x", 9_000_000), "at most 65536 are allowed"},
		{"a key of 9 MB", "N", strings.Repeat("x", 9_000_000), "v", "at most 65536 are allowed"},
		{"two billion queues", order, "U", "a:2147483647", "more than 65536 queues"},
	} {
		if answer := put(row.namespace, row.key, row.value); (answer.Code == protocol.Success) != (row.remark == "") || !contains(answer.Remark, row.remark) {
			t.Errorf("%s: %d %.200q, want %q", row.what, answer.Code, answer.Remark, row.remark)
		}
	}
	// As many as fit: control characters take six bytes each in JSON.
	for i := 0; ; i++ {
		answer := put(order, fmt.Sprint("k", i), strings.Repeat("\x01", 60_000))
		if answer.Code != protocol.Success {
			if !contains(answer.Remark, "at most 4194304 are allowed") {
				t.Errorf("refused with %q", answer.Remark)
			}
			break
		}
		if i > 20 {
			t.Fatal("the settings have no limit")
		}
	}
	if answer := p.register(protocol.RegisterBrokerRequest{}, 1, "T", "U"); !contains(string(answer.Body), `"T":"broker-00000:16;`) {
		t.Errorf("the response to a registration lacks the ordered topics: %.100q", answer.Body)
	}
	p.must(protocol.DeleteKVConfig, nil, "namespace", order, "key", "k0")
	if answer := put(order, "V", "a:4"); answer.Code != protocol.Success {
		t.Errorf("refused although there is space again: %s", answer.Remark)
	}
}

// A client that registers many fake brokers does not make routes and the list of brokers unreadable: they still contain the
// brokers that registered first.
func TestFakeBrokers(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("reaches a limit of many megabytes")
	}
	w := newTestTable(t)
	w.register(broker{topics: []string{"T", "U"}})
	long := strings.Repeat("\x01", 240) // six bytes each in JSON
	for conn := range 2 * protocol.MaxBody / 7000 / maxBrokersPerConn {
		w.now = w.now.Add(time.Second)
		for i := range maxBrokersPerConn + 1 {
			name := fmt.Sprintf("%s%d.%d", long, conn, i)
			// Not w.try: it looks at the whole table each time.
			_, err := w.table.register(&registration{
				cluster: "C", name: name, addr: name, zone: long, conn: uint64(conn + 2),
				body: &protocol.RegisterBrokerBody{
					Topics:           bodyOf([]string{"T", "U"}, 1).Topics,
					FilterServerList: []string{strings.Repeat(long, 10)},
				},
			}, false, w.now)
			if i < maxBrokersPerConn && err != nil {
				t.Fatal(err)
			}
			if i == maxBrokersPerConn && (err == nil || !contains(err.Error(), "100 brokers are registered through this connection")) {
				t.Fatalf("one more through connection %d: %v", conn, err)
			}
		}
	}
	body, _, _ := w.table.route("T", javajson.Standard, routeOptions{})
	if len(body) > protocol.MaxBody || !contains(w.route("T", routeOptions{}), "a 4/4 perm 6 0=a:0") {
		t.Errorf("a route of %d bytes, or one without the first broker", len(body))
	}
	if n := len(w.table.clusterInfo(false)); n > protocol.MaxBody || w.clusterInfo().BrokerAddrTable["a"] == nil {
		t.Errorf("a list of brokers of %d bytes, or one without the first broker", n)
	}
}
