// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"fmt"
	"testing"
)

func growthIn(text string) Growth { return GrowthOf(map[string]string{AttrGrowth: text}) }

func TestAncestorsOfAQueue(t *testing.T) {
	t.Parallel()
	g := growthIn("2:10+11/4:20+21+22+23/12:settling-1m0s")
	for queue, want := range map[int32]string{0: "", 3: "1:11 ", 5: "1:21 ", 7: "3:23 1:11 ", 12: "0:-1 ", 23: "11:-1 3:23 1:11 "} {
		got := ""
		for id, end := range g.Ancestors(queue) {
			got += fmt.Sprintf("%d:%d ", id, end)
		}
		if got != want {
			t.Errorf("queue %d has the ancestors %q, want %q", queue, got, want)
		}
	}
}

func TestRouteCarriesTheFirstQueues(t *testing.T) {
	t.Parallel()
	flags := growthIn("1024:opening").RouteFlags(RouteFlagDedupByKey | TopicFlagUnit)
	route := TopicRouteData{QueueDatas: []QueueData{{TopicSysFlag: flags}}}
	if route.FirstQueues() != 1024 || Growth(nil).RouteFlags(flags) != RouteFlagDedupByKey|TopicFlagUnit {
		t.Errorf("the flags are %b", flags)
	}
}

func FuzzGrowth(f *testing.F) {
	for _, text := range []string{"2:1+2/4:opening", "1:settling-5s", "2:1", "0:", "2:opening/4:opening", "2:1+2/3:1+2+3", "1:-1"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		g := growthIn(text)
		if again := growthIn(g.String()); again.String() != g.String() {
			t.Errorf("%q is read as %q, and that as %q", text, g, again)
		}
		for id := range g.Ancestors(MaxGrownQueues - 1) {
			if id >= g.Last().From {
				t.Errorf("%q: %d is no old queue", text, id)
			}
		}
	})
}
