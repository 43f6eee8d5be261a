// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"testing"
	"time"
)

// An open page applies to the cluster that it shows, also after another window has selected another cluster.
func TestClusterOfPage(t *testing.T) {
	s := startServer(t, nil, "--set", "brokerClusterName=east")
	s.startBroker(t, "--set", "brokerName=second", "--set", "brokerClusterName=west")
	topic := func(cluster string) error { return s.call("GET", "/topics/orders?cluster="+cluster, nil, nil) }
	for _, cluster := range []string{"east", "west"} {
		for end := time.Now().Add(timeout); ; time.Sleep(50 * time.Millisecond) {
			err := s.call("POST", "/topics?cluster="+cluster, map[string]any{"name": "orders", "queues": 1}, nil)
			if err == nil {
				break
			}
			if time.Now().After(end) {
				t.Fatal(err)
			}
		}
	}
	b := openBrowser(t, s)
	b.login()
	b.until(`remember("cluster", "east") || true`)
	b.open("/topics/orders")
	b.until(`remember("cluster", "west") || true`)
	b.press("button", "Delete")
	b.do(enter("dialog[open] [data-confirm]", "orders"))
	b.follow("dialog button", "Delete")
	b.find("#toast", "was deleted")
	if topic("east") == nil || topic("west") != nil {
		t.Errorf("the topic in cluster east: %v, in cluster west: %v", topic("east"), topic("west"))
	}
}
