// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestRecentQueues(t *testing.T) {
	t.Parallel()
	// Each step is "SECOND: BROKER..." and the expected queues. A broker is a name and the number of its queues. "-" means that it has no
	// master, "*" that the topic does not exist yet.
	for _, test := range []struct {
		situation string
		steps     [][2]string
	}{
		{"a broker restarts", [][2]string{{"0: a2 b1", "a:0 a:1 b:0"}, {"5: b1", "a:0 a:1 b:0"}, {"9: a2 b1", "a:0 a:1 b:0"}}},
		{"it is lost for longer", [][2]string{{"0: a1 b1", "a:0 b:0"}, {"5: b1", "a:0 b:0"}, {"34: b1", "a:0 b:0"}, {"35: b1", "b:0"}}},
		{"it is lost a second time", [][2]string{{"0: a1 b1", "a:0 b:0"}, {"5: b1", "a:0 b:0"}, {"9: a1 b1", "a:0 b:0"}, {"30: b1", "a:0 b:0"}, {"59: b1", "a:0 b:0"}, {"60: b1", "b:0"}}},
		{"it returns with fewer queues", [][2]string{{"0: a2 b1", "a:0 a:1 b:0"}, {"5: b1", "a:0 a:1 b:0"}, {"9: a1 b1", "a:0 b:0"}}},
		{"a new master is elected", [][2]string{{"0: a1 b1", "a:0 b:0"}, {"5: -a0 b1", "a:0 b:0"}, {"6: a1 b1", "a:0 b:0"}}},
		{"it no longer has queues", [][2]string{{"0: a1 b1", "a:0 b:0"}, {"5: a0 b1", "b:0"}}},
		{"a topic is created on one of two brokers", [][2]string{{"0: *a1 *b1", "a:0 b:0"}, {"5: a1", "a:0"}}},
	} {
		t.Run(test.situation, func(t *testing.T) {
			c, start := newRecentQueues(30*time.Second), time.Now()
			for _, step := range test.steps {
				second, brokers, _ := strings.Cut(step[0], ":")
				after, err := time.ParseDuration(second + "s")
				if err != nil {
					t.Fatal(err)
				}
				r := &route.Route{Topic: "T"}
				for _, b := range strings.Fields(brokers) {
					name := strings.TrimLeft(b, "-*")
					broker := route.Broker{Name: name[:1], Addrs: map[int64]string{protocol.MasterID: "127.0.0.1:1"}}
					if b[0] == '-' {
						broker.Addrs = nil
					}
					r.Template = b[0] == '*'
					r.Brokers = append(r.Brokers, broker)
					for id := range int32(name[1] - '0') {
						r.Write = append(r.Write, protocol.MessageQueue{Topic: "T", BrokerName: name[:1], QueueID: id})
					}
				}
				var got []string
				for _, q := range c.extend(r, r.Write, start.Add(after)) {
					got = append(got, fmt.Sprint(q.BrokerName, ":", q.QueueID))
				}
				if text := strings.Join(got, " "); text != step[1] {
					t.Errorf("%s: got %s, want %s", step[0], text, step[1])
				}
			}
		})
	}
}
