// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// Two of three servers are killed, so that at least one group has no master. The route of an ordered topic still has all queues for
// producers, while that of another topic shrinks.
func TestOrderedKeysStayInTheirQueues(t *testing.T) {
	t.Parallel()
	c, _ := filledCluster(t)
	for _, args := range [][]string{ // A topic that is created as ordered would get one broker group.
		{"create", "-q", "2", "flagged", "fifo"}, {"update", "flagged", "--order"}, {"update", "fifo", "--attribute", "message.type=FIFO"},
	} {
		if r := run(t, "", slices.Concat([]string{"topic"}, args, []string{"-n", c.clients().nameServer})...); r.code != 0 {
			t.Fatal(r.err)
		}
	}
	masters, _ := c.masters(c.servers[0], threeGroups...)
	left := c.servers[slices.Index(masters, slices.Min(masters))]
	w := dial(t, left.nameServer)
	writable := func(topic string) int {
		_, data := w.route(topic)
		return len(route.New(topic, &data).Write)
	}
	testrun.Eventually(t, "all queues are in the routes", func() bool {
		return writable("kept") == 3 && writable("flagged") == 6 && writable("fifo") == 6
	})
	var frozen []*server // first, so that neither takes part in an election after the end of the other one
	for _, s := range c.servers {
		if s != left {
			cmd, _ := s.running()
			if err := cmd.Process.Signal(syscall.SIGSTOP); err != nil {
				t.Fatal(err)
			}
			frozen = append(frozen, s)
		}
	}
	for _, s := range frozen {
		s.kill()
	}
	testrun.Eventually(t, "a group has no master", func() bool { return writable("kept") < 3 })
	for _, topic := range []string{"flagged", "fifo"} {
		queues, err := sdkProducer(t, left).Queues(t.Context(), topic)
		if n := writable(topic); n != 6 || len(queues) != 6 {
			t.Errorf("%s has %d queues in the route, and %d at a new producer, want 6 (%v)", topic, n, len(queues), err)
		}
	}
}

// The entry of a topic in ORDER_TOPIC_CONFIG follows the commands that change its queues.
func TestOrderConfFollowsTheQueues(t *testing.T) {
	t.Parallel()
	s := start(t, setup{command: "server", set: []string{"orderMessageEnable=true"}})
	s.routable("TBW102")
	command := func(line string) string {
		t.Helper()
		r := run(t, "", append(strings.Fields(line), "-n", s.nameServer)...)
		if r.code != 0 {
			t.Fatalf("%s: %s", line, r.err)
		}
		return r.out
	}
	for _, step := range []struct{ command, want string }{
		{"mqadmin updateTopic -c DefaultCluster -t keyed -r 8 -w 8 -o true", "broker-a:8"},
		{"topic shrink keyed --queues 4 --settle 0s", "broker-a:4"},
		{"topic expand keyed --queues 6 --force", "broker-a:6"},
		{"topic update keyed --queues 5 --force", "broker-a:5"},
		{"topic update keyed --queues 7 --force", "broker-a:7"},
		{"mqadmin updateOrderConf -m put -t keyed -v broker-a:2", "broker-a:2"},
		{"topic update keyed --attribute reserve.time=24", "broker-a:2"},
		{"topic expand keyed --queues 14", "broker-a:14"},
	} {
		command(step.command)
		if got := command("mqadmin updateOrderConf -m get -t keyed"); !strings.Contains(got, "["+step.want+"]") {
			t.Fatalf("after %s: %s, want %s", step.command, got, step.want)
		}
		if strings.Contains(step.command, "updateTopic") {
			continue // messages would delay the removal of queues
		}
		p := sdkProducer(t, s)
		for _, key := range numbered("key", 20) {
			sdkSend(t, p, &client.Message{Topic: "keyed", Body: []byte("x"), ShardingKey: key})
		}
	}
}
