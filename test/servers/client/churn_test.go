// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package client_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// Up to twenty members join and leave a group all the time. No message is lost. Only messages whose handler runs while their
// queue moves are delivered twice.
func TestTwentyMembersComeAndGo(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	p := producer(t, c)
	setTopic(t, newAdmin(t, c), admin.Target{}, "Busy", 12)
	s := newSeen()
	join := func() *client.Consumer {
		return consumer(t, c, "CG", "Busy", s.handler(""), client.RebalanceInterval(time.Second), client.Concurrency(2))
	}
	random := rand.New(rand.NewPCG(1, 2))
	members := []*client.Consumer{join()}
	const messages = 3000
	changes := 0
	for i := range messages {
		send(t, p, &client.Message{Topic: "Busy", Body: []byte(strconv.Itoa(i))})
		if i%50 != 0 {
			continue
		}
		changes++
		if len(members) < 2 || len(members) < 20 && random.IntN(3) > 0 {
			members = append(members, join())
			continue
		}
		gone := random.IntN(len(members))
		if err := members[gone].Close(); err != nil {
			t.Error(err)
		}
		members = append(members[:gone], members[gone+1:]...)
	}
	testrun.Eventually(t, "all messages", func() bool { return len(s.counts()) == messages })
	again := 0
	for _, n := range s.counts() {
		again += n - 1
	}
	t.Logf("%d changes, %d members at the end, %d messages delivered again", changes, len(members), again)
	if again > messages/10 {
		t.Errorf("%d of %d messages were delivered again", again, messages)
	}
	testrun.Eventually(t, "one owner for each queue", func() bool {
		owners := map[client.Queue]int{}
		for _, m := range members {
			for _, q := range m.Queues() {
				if q.Topic == "Busy" {
					owners[q]++
				}
			}
		}
		for _, n := range owners {
			if n != 1 {
				return false
			}
		}
		return len(owners) == 24
	})
}

// Brokers stop and start again while two members consume in order. The order of each key is kept, and nothing is lost.
func TestOrderlyGroupWhileBrokersRestart(t *testing.T) {
	virtual.Test(t, testOrderlyGroupWhileBrokersRestart)
}

func testOrderlyGroupWhileBrokersRestart(t *testing.T) {
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	p := producer(t, c, client.SendTimeout(patience))
	setTopic(t, newAdmin(t, c), admin.Target{}, "Restarts", 2)
	var mu sync.Mutex
	last, total := map[string]int{}, map[string]int{}
	for range 2 {
		consumer(t, c, "CG", "Restarts", func(_ context.Context, m *client.Received) error {
			key, text, _ := strings.Cut(string(m.Body), ":")
			n, _ := strconv.Atoi(text)
			mu.Lock()
			defer mu.Unlock()
			if n > last[key]+1 {
				t.Errorf("%s: message %d after %d", key, n, last[key])
			}
			last[key] = n
			total[key] = max(total[key], n)
			return nil
		}, client.Orderly(0), client.RebalanceInterval(100*time.Millisecond), client.RouteRefresh(100*time.Millisecond))
	}
	const keys, each = 8, 100
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := range 6 {
			time.Sleep(20 * time.Millisecond)
			b := c.Brokers[i%2]
			b.Stop()
			time.Sleep(20 * time.Millisecond)
			b.Start()
		}
	}()
	for i := range each {
		for k := range keys {
			// A sharding key would select another queue while a broker is missing in the route.
			q := client.Queue{Topic: "Restarts", Broker: c.Brokers[k%2].Name, ID: k / 2 % 2}
			for {
				_, err := p.SendTo(t.Context(), q, &client.Message{Topic: "Restarts", Body: fmt.Appendf(nil, "%d:%d", k, i+1)})
				if err == nil {
					break
				}
				time.Sleep(time.Millisecond) // the broker is down
			}
		}
	}
	<-done
	want := map[string]int{}
	for k := range keys {
		want[strconv.Itoa(k)] = each
	}
	got := func() map[string]int {
		mu.Lock()
		defer mu.Unlock()
		copied := map[string]int{}
		maps.Copy(copied, total)
		return copied
	}
	testrun.Eventually(t, "all messages", func() bool { return cmp.Equal(want, got()) })
}
