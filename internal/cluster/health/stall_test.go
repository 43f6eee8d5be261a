// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package health

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

const tick = 50 * time.Millisecond

// metered returns the stalls of a follower after 20 s. Its master gets one small message after the other. took returns
// how long the copy of each takes, and change may modify what the meter sees.
func metered(took func(message int) time.Duration, change func(*Progress)) stalls {
	var m StallMeter
	var end, copied int64
	var due time.Duration
	now := time.Unix(1000, 0)
	for at := time.Duration(0); at < 20*time.Second; at += tick {
		now = now.Add(tick)
		if at >= due {
			copied = end
			end++
			due = at + took(int(end))
		}
		p := Progress{LogEnd: end, Copied: map[int64]int64{2: copied}}
		if change != nil {
			change(&p)
		}
		m.Observe(now, p)
	}
	var r Report
	m.AddTo(&r, now)
	if list := parseStalls(r.Stalls); len(list) > 0 {
		return list[0]
	}
	return stalls{}
}

func TestWhatCountsAsAStall(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	each := func(n int, slow, usual time.Duration) func(int) time.Duration {
		return func(message int) time.Duration {
			if message%n == 0 {
				return slow
			}
			return usual
		}
	}
	from := func(first int, slow time.Duration) func(int) time.Duration {
		return func(message int) time.Duration {
			if message >= first {
				return slow * time.Duration(1+message%2)
			}
			return 0
		}
	}
	cuts := each(27, 700*ms, 0)
	for situation, row := range map[string]struct {
		took   func(int) time.Duration
		change func(*Progress)
		count  int64
	}{
		"a fast follower":           {each(1, 0, 0), nil, 0},
		"short cuts":                {cuts, nil, 9},
		"cuts at a far follower":    {each(10, 1100*ms, 100*ms), nil, 9},
		"brief delays":              {each(10, 200*ms, 0), nil, 0},
		"it has always been slow":   {from(0, 300*ms), nil, 0},
		"it has become slow":        {from(10, 300*ms), nil, 1},
		"the master's disk is slow": {cuts, func(p *Progress) { p.DiskWait = 200 * ms }, 0},
		"large messages": {cuts, func(p *Progress) {
			p.LogEnd *= busyBytes
			p.Copied[2] *= busyBytes
		}, 0},
		"restarts": {cuts, func(p *Progress) {
			if p.LogEnd%27 == 0 {
				p.Copied = nil
			}
		}, 0},
	} {
		got := metered(row.took, row.change)
		if (got.count != row.count && got.count != row.count+row.count/9) || got.recur() != (row.count >= recurringStalls) {
			t.Errorf("%s: %+v, want %d stalls", situation, got, row.count)
		}
	}
}

func TestPauseOfTheMasterIsNoStall(t *testing.T) {
	t.Parallel()
	var m StallMeter
	var r Report
	now := time.Unix(1000, 0)
	for end := range int64(10) {
		now = now.Add(time.Second)
		m.Observe(now, Progress{LogEnd: end + 1, Copied: map[int64]int64{2: end}})
	}
	if m.AddTo(&r, now); r.Stalls != "2:0:0:0" {
		t.Errorf("stalls: %q", r.Stalls)
	}
	now = now.Add(stallMemory + time.Second)
	if m.AddTo(&r, now); r.Stalls != "" {
		t.Errorf("stalls of an idle follower: %q", r.Stalls)
	}
}

// stallTrial returns a trial with a group for each element of layout, which lists the servers of the group, the master
// first. millis returns for how long the link from a master to a follower has stalled, in stalls of 500 ms.
func stallTrial(servers int, layout []string, millis func(from, to byte) int) *trial {
	tr := newTrial(servers)
	tr.Groups = nil
	for _, hosts := range layout {
		var group []Broker
		var texts []string
		for i := range hosts {
			group = append(group, Broker{ID: int64(i + 1), Server: hosts[i : i+1], Master: i == 0, Report: new(healthy)})
			if took := millis(hosts[0], hosts[i]); i > 0 {
				texts = append(texts, fmt.Sprintf(stallsFormat, i+1, took/500, took, 0))
			}
		}
		group[0].Stalls = strings.Join(texts, ",")
		tr.Groups = append(tr.Groups, group)
	}
	return tr
}

// around returns the stalls of a cluster in which the links between some servers and the others are bad.
func around(servers string, bad, good int) func(from, to byte) int {
	return func(from, to byte) int {
		if strings.Contains(servers, string(from)) != strings.Contains(servers, string(to)) {
			return bad
		}
		return good
	}
}

func between(a, b byte) func(from, to byte) int {
	return func(from, to byte) int {
		if min(from, to) == a && max(from, to) == b {
			return 5000
		}
		return 0
	}
}

func TestWhoIsBlamedForStalls(t *testing.T) {
	t.Parallel()
	three := []string{"123", "231", "312"}
	racks := []string{"135", "246", "361", "452", "514", "623"} // The servers 1 and 2 are in one rack.
	for situation, row := range map[string]struct {
		servers int
		layout  []string
		millis  func(from, to byte) int
		want    string
	}{
		"a follower":                    {3, three[:1], around("2", 5000, 0), "[2 slow_follower]"},
		"the only master":               {3, three[:1], around("1", 5000, 0), "[1 slow_master]"},
		"a server with both roles":      {3, three, around("1", 5000, 500), "[1 slow_follower]"},
		"one link":                      {3, three, between('1', '2'), "[2 slow_follower]"},
		"one link of six servers":       {6, racks, between('1', '3'), "[3 slow_follower]"},
		"a rack":                        {6, racks, around("12", 5000, 0), "[1 slow_follower 2 slow_follower]"},
		"two stalls":                    {3, three, around("1", 1000, 0), "[]"},
		"stalls that cost little":       {3, three, around("1", 1500, 0), "[]"},
		"all stall":                     {3, three, around("1", 5000, 5000), "[]"},
		"the others stall almost alike": {3, three, around("1", 2500, 1000), "[]"},
		"either end of the only link":   {3, []string{"12"}, around("2", 5000, 0), "[]"},
		"two replicas of each group":    {3, []string{"12", "23", "31"}, around("1", 5000, 0), "[1 slow_follower]"},
	} {
		tr := stallTrial(row.servers, row.layout, row.millis)
		if got := fmt.Sprint(tr.run(5 * time.Second)); got != row.want {
			t.Errorf("%s: %s are impaired, want %s", situation, got, row.want)
		}
	}
}

func TestMasterOnAnOverloadedMachineIsNotBlamedForStalls(t *testing.T) {
	t.Parallel()
	tr := stallTrial(3, []string{"123"}, around("1", 5000, 0))
	tr.report(3).CPUWaitMillis = 50
	tr.expect(t, time.Minute)
}

func TestStallsHaveAGrowingProbation(t *testing.T) {
	t.Parallel()
	tr := newTrial(3)
	for _, probation := range []time.Duration{30 * time.Second, time.Minute, 2 * time.Minute} {
		tr.report(1).Stalls = "2:0:0:0,3:3:2100:7"
		tr.expect(t, 3*time.Second, "3 slow_follower")
		tr.report(1).Stalls = "2:0:0:0,3:3:2100:8"
		tr.expect(t, probation-time.Second, "3 slow_follower")
		if r := tr.verdict["3"]; r.Peers != "1" || r.Value != 700 || !r.Slows() {
			t.Errorf("record: %+v", r)
		}
		tr.expect(t, 2*time.Second)
	}
}

func TestPeersStayListedWhileTheStallsLast(t *testing.T) {
	t.Parallel()
	tr := stallTrial(3, []string{"123", "213"}, around("3", 5000, 0))
	wantPeers := func(want string) {
		t.Helper()
		tr.expect(t, 3*time.Second, "3 slow_follower")
		if got := tr.verdict["3"].Peers; got != want {
			t.Errorf("peers: %q, want %q", got, want)
		}
	}
	wantPeers("1,2")
	tr.Groups[0][0].Stalls = "" // The master has moved.
	wantPeers("1,2")
	stalls := tr.Groups[1][0].Stalls
	tr.Groups[1][0].Stalls = ""
	wantPeers("1,2")
	tr.Groups[1][0].Stalls = stalls // This is a new fault.
	wantPeers("2")
}

func TestRandomStallsNeverImpairAMajority(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		tr := stallTrial(4, []string{"123", "234", "341", "412"}, func(_, _ byte) int { return rng.IntN(2) * rng.IntN(9000) })
		if impaired := tr.run(3 * time.Second); len(impaired) > 1 {
			t.Fatalf("impaired: %q", impaired)
		}
	}
}

func TestJudgeWithSlowLinksBlamesNobody(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		self        string
		own, others int64 // These are the mean round trips of server 3 and of the other two.
		slow        bool
	}{
		"its links are slow":       {"3", 400, 1, true},
		"another controller":       {"2", 400, 1, false},
		"it is only far":           {"3", 100, 1, false},
		"all links are about that": {"3", 400, 200, false},
	} {
		tr := newTrial(3)
		tr.Self = row.self
		tr.report(1).RoundTripMillis = row.others
		tr.report(2).RoundTripMillis = row.others
		tr.report(3).RoundTripMillis = row.own
		allFollowersLag(tr.report(1), 4000)
		blamed := len(tr.run(5*time.Second)) > 0
		if slow := tr.verdict[row.self].HasSlowLinks(); slow != row.slow || blamed == row.slow {
			t.Errorf("%s: slow links: %t, the master is blamed: %t", situation, slow, blamed)
		}
		tr.report(3).RoundTripMillis = 1
		if tr.run(time.Second); tr.verdict[row.self].HasSlowLinks() {
			t.Errorf("%s: slow links outlast their cause", situation)
		}
	}
}

func FuzzStalls(f *testing.F) {
	f.Add("2:3:2100:0,3:0:0:0")
	f.Add("2:-1:9223372036854775807:0,,1:9:9000:0")
	f.Fuzz(func(t *testing.T, text string) {
		tr := newTrial(3)
		tr.report(1).Stalls = text
		if impaired := tr.run(3 * time.Second); len(impaired) > 1 {
			t.Errorf("impaired: %q", impaired)
		}
	})
}
