// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package route

import (
	"fmt"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestHomesAreEvenAndMoveOnlyToANewGroup(t *testing.T) {
	t.Parallel()
	counts := map[string]int{}
	for i := range 3000 {
		id := fmt.Sprint("order-", i)
		before, after := Home([]string{"a", "b"}, id), Home([]string{"c", "b", "a"}, id)
		if counts[after]++; after != before && after != "c" {
			t.Fatalf("%s moves from %s to %s", id, before, after)
		}
	}
	// Other counts mean another function, with which servers and clients of different versions would disagree.
	if got := fmt.Sprint(counts); got != "map[a:1016 b:983 c:1001]" {
		t.Errorf("counts: %s", got)
	}
}

func TestHomeStaysWhileItsGroupIsAway(t *testing.T) {
	t.Parallel()
	// A state is a group and its permission; its master is missing with -.
	routeOf := func(states ...string) *Route {
		var data protocol.TopicRouteData
		for _, s := range states {
			addrs := map[int64]string{0: "m", 1: "s"}
			if len(s) > 2 {
				delete(addrs, 0)
			}
			data.BrokerDatas = append(data.BrokerDatas, protocol.BrokerData{BrokerName: s[:1], BrokerAddrs: addrs})
			data.QueueDatas = append(data.QueueDatas, protocol.QueueData{BrokerName: s[:1], Perm: int32(s[1] - '0'), WriteQueueNums: 1, TopicSysFlag: protocol.RouteFlagDedup})
		}
		return New("T", &data)
	}
	id := "x"
	for Home([]string{"a", "b"}, id) != "b" {
		id += "x"
	}
	var homes Homes
	now := time.Now()
	for _, step := range []struct {
		what  string
		route *Route
		after time.Duration
		want  string
	}{
		{"both run", routeOf("a6", "b6"), 0, "b"},
		{"no master", routeOf("a6", "b4-"), time.Minute, "b"},
		{"no broker", routeOf("a6"), time.Minute, "b"},
		{"no broker for long", routeOf("a6"), 90 * time.Second, "a"},
		{"back", routeOf("a6", "b6"), 0, "b"},
		{"read-only", routeOf("a6", "b4"), 0, "a"},
		{"created again elsewhere", routeOf("c6"), 0, "c"},
	} {
		now = now.Add(step.after)
		if got := homes.Of(step.route, id, now); got != step.want {
			t.Errorf("%s: got %s, want %s", step.what, got, step.want)
		}
	}
}
