// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Clients, 400 in the long variant, send heartbeats with 50 new consumer groups each. The broker creates all groups with
// their retry topics and registers all members. The test logs the cost of these heartbeats and of repeated ones.
func TestHeartbeatsOfTwentyThousandGroups(t *testing.T) {
	t.Parallel()
	clients, groups, rounds := testrun.Size(40, 400), 50, 5
	s := start(t, setup{set: []string{"channelExpiredTimeout=3600000"}}) // on a busy machine, the checks take minutes
	before := s.rss()
	all := make([]heartbeatClient, clients)
	for i := range all {
		all[i] = heartbeatClient{dial(t, s.broker), manyGroups(i, groups)}
	}
	report := func(what string, heartbeats int, f func()) {
		began, ticks := time.Now(), s.ticks()
		f()
		used := (s.ticks() - ticks) * (time.Second / 100)
		t.Logf("%s: %d heartbeats of %d groups in %v; %v of CPU time per heartbeat, %v per group", what, heartbeats, groups,
			time.Since(began).Round(time.Millisecond), used/time.Duration(heartbeats), used/time.Duration(heartbeats*groups))
	}
	report("new groups", clients, func() { sendHeartbeats(all) })
	t.Logf("%d bytes of memory per group with its topic and member", (s.rss()-before)/int64(clients*groups))
	report("known groups", rounds*clients, func() {
		for range rounds {
			sendHeartbeats(all)
		}
	})
	// The clients ask in turn, because the broker closes a connection that is idle for two minutes.
	for g := range groups {
		for i, w := range all {
			if got, want := w.members(groupOf(i, g)), []string{clientOf(i)}; !slices.Equal(got, want) {
				t.Fatalf("the members of %s are %v, want %v", groupOf(i, g), got, want)
			}
		}
	}
	for i, w := range all {
		retry := protocol.RetryTopic(groupOf(i, i%groups))
		w.must(protocol.GetTopicConfig, protocol.TopicHeader{Topic: retry}, nil)
	}
}

// heartbeatClient is a connection and the heartbeat that it sends.
type heartbeatClient struct {
	*wire
	body []byte
}

// sendHeartbeats sends the heartbeats of all clients, up to 32 at a time.
func sendHeartbeats(all []heartbeatClient) {
	var wait sync.WaitGroup
	next := make(chan *heartbeatClient)
	for range 32 {
		wait.Go(func() {
			for b := range next {
				if _, err := b.tryCall(request(protocol.HeartBeat, nil, b.body)); err != nil {
					b.t.Errorf("heartbeat: %v", err)
				}
			}
		})
	}
	for i := range all {
		next <- &all[i]
	}
	close(next)
	wait.Wait()
}

func clientOf(i int) string   { return fmt.Sprintf("10.0.0.1@client-%d", i) }
func groupOf(i, g int) string { return fmt.Sprintf("group-%d-%d", i, g) }

// manyGroups returns the heartbeat of client i with the given number of groups, in the form that Java clients use.
func manyGroups(i, groups int) []byte {
	var data protocol.HeartbeatData
	for g := range groups {
		one := member{id: clientOf(i), group: groupOf(i, g), topic: "orders"}.heartbeat()
		retry, _ := protocol.ParseTagExpression(protocol.RetryTopic(groupOf(i, g)), "*")
		one.ConsumerDataSet[0].SubscriptionDataSet = append(one.ConsumerDataSet[0].SubscriptionDataSet, retry)
		one.ConsumerDataSet = append(data.ConsumerDataSet, one.ConsumerDataSet...)
		data = one
	}
	return jsonOf(data)
}
