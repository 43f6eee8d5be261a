// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package reach

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// cluster is a set of servers, named by letters, that probe each other once a second, each at its own moment.
type cluster struct {
	servers []string
	maps    map[string]*Map
	now     time.Time
	lost    func(from, to string) bool // It reports whether a probe gets no answer.
	old     string                     // The server whose release sends no report.
	faulty  []string
	seen    map[Link]bool // The links that were ever broken for any server.
}

func newCluster(names string) *cluster {
	c := &cluster{
		servers: strings.Split(names, ""),
		maps:    map[string]*Map{},
		now:     time.Unix(1000, 0),
		lost:    never,
		seen:    map[Link]bool{},
	}
	for _, server := range c.servers {
		c.maps[server] = New(server)
	}
	c.run(5 * time.Second)
	return c
}

func never(string, string) bool { return false }

func between(these, those string) func(from, to string) bool {
	return func(from, to string) bool {
		return strings.Contains(these, from) && strings.Contains(those, to) ||
			strings.Contains(these, to) && strings.Contains(those, from)
	}
}

func (c *cluster) run(d time.Duration) {
	const step = 250 * time.Millisecond
	for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(step) {
		for i, from := range c.servers {
			if c.now.Nanosecond()/int(step) == i%4 {
				c.probeFrom(from)
			}
			c.maps[from].Update(c.now, c.servers, c.faulty)
			for _, link := range c.maps[from].Broken() {
				c.seen[link] = true
			}
		}
	}
}

func (c *cluster) probeFrom(from string) {
	for _, to := range c.servers {
		if to == from {
			continue
		}
		probe := Probe{Began: c.now, Ended: c.now, Answered: !c.lost(from, to)}
		if !probe.Answered {
			probe.Ended = c.now.Add(time.Second)
		} else if to != c.old {
			probe.Report = c.maps[to].Report(c.now)
		}
		c.maps[from].Note(to, probe)
	}
}

// flap cuts and repairs a link several times.
func (c *cluster) flap(lost func(from, to string) bool, down, up time.Duration, times int) {
	for range times {
		c.lost = lost
		c.run(down)
		c.lost = never
		c.run(up)
	}
}

func (c *cluster) brokenAt(server string) string {
	var links []string
	for _, link := range c.maps[server].Broken() {
		links = append(links, link.From+link.To)
	}
	slices.Sort(links)
	return strings.Join(links, " ")
}

func TestWhichLinksAreBroken(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		lost    func(from, to string) bool
		old, at string
		want    string
	}{
		"a cut, seen from the middle":       {lost: between("a", "b"), at: "c", want: "ab ba"},
		"a cut, seen from its end":          {lost: between("a", "b"), at: "a", want: "ab ba"},
		"a cut to an older release":         {lost: between("a", "b"), old: "b", at: "c", want: "ab ba"},
		"a cut between two zones":           {lost: between("ab", "c"), at: "d", want: "ac bc ca cb"},
		"a firewall for one direction":      {lost: func(from, to string) bool { return from+to == "ab" }, at: "c", want: "ab"},
		"a server is down":                  {lost: between("a", "bcd"), at: "c"},
		"this server is cut off":            {lost: between("a", "bcd"), at: "a"},
		"a zone is cut off":                 {lost: between("ab", "cd"), at: "c"},
		"a server can only answer the rest": {lost: func(from, _ string) bool { return from == "a" }, at: "c"},
	} {
		c := newCluster("abcd")
		c.lost, c.old = row.lost, row.old
		c.run(7 * time.Second)
		if got := c.brokenAt(row.at); got != row.want {
			t.Errorf("%s: %q, want %q", situation, got, row.want)
		}
		c.lost = never
		c.run(3 * time.Second)
		if got := c.brokenAt(row.at); got != "" {
			t.Errorf("%s: %q after the repair", situation, got)
		}
	}
}

func TestOutagesOfAWholeServerBreakNoLink(t *testing.T) {
	t.Parallel()
	for _, down := range []time.Duration{time.Second, 2 * time.Second, 3 * time.Second, 20 * time.Second} {
		c := newCluster("abcde")
		c.flap(between("a", "bcde"), down, 3*time.Second, 6)
		c.run(time.Minute)
		if len(c.seen) > 0 {
			t.Errorf("outages of %s have broken %v", down, c.seen)
		}
	}
}

func TestOverloadOfAllServersBreaksNoLink(t *testing.T) {
	t.Parallel()
	for _, share := range []float64{0.2, 0.4, 0.7} {
		c, random := newCluster("abcdefgh"), rand.New(rand.NewPCG(1, 2))
		c.lost = func(string, string) bool { return random.Float64() < share }
		c.run(2 * time.Minute)
		if len(c.seen) > 0 {
			t.Errorf("with a share of %v of late probes, %v are broken", share, c.seen)
		}
	}
}

// The others count the stalls of a server that loses packets differently, so only some of them name it.
func TestLossyServerDoesNotMakeAHealthyOneUnreached(t *testing.T) {
	t.Parallel()
	c := newCluster("abc")
	c.flap(between("c", "ab"), time.Second, 2*time.Second, 2)
	c.maps["b"] = New("b") // It has restarted, and has counted no stalls.
	c.flap(between("c", "ab"), time.Second, 2*time.Second, 2)
	if !c.seen[Link{"a", "c"}] || c.seen[Link{"c", "a"}] {
		t.Errorf("broken: %v", c.seen)
	}
}

// A server that loses packets can be silent for a few seconds before it says that most of its links are late.
func TestBriefSilenceOfALossyServerDoesNotMakeAHealthyOneUnreached(t *testing.T) {
	t.Parallel()
	m, now := New("a"), time.Unix(1000, 0)
	// In each second, c answers in time (+), not at all (-), or says that most of its links are late (u).
	for second, answer := range "+-+-+---uuuuuuuu" {
		now = now.Add(time.Second)
		m.Note("b", Probe{Began: now, Ended: now, Answered: true, Report: protocol.LinkReport{Probes: true}})
		probe := Probe{Began: now, Ended: now, Answered: true}
		probe.Report = protocol.LinkReport{Probes: answer == '+', Unsteady: answer == 'u'}
		if answer == '-' {
			probe = Probe{Began: now.Add(-lateAfter), Ended: now}
		}
		m.Note("c", probe)
		m.Update(now, []string{"a", "b", "c"}, nil)
		if m.Unreached("a") {
			t.Fatalf("broken after %d s: %v", second, m.Broken())
		}
	}
	if !m.Unreached("c") {
		t.Errorf("broken: %v", m.Broken())
	}
}

func TestFlappingLinkIsBrokenWithoutABreak(t *testing.T) {
	t.Parallel()
	c := newCluster("abc")
	c.flap(between("a", "b"), 2*time.Second, 3*time.Second, 2)
	if len(c.seen) > 0 {
		t.Fatalf("two stalls have broken %v", c.seen)
	}
	for range 10 {
		c.flap(between("a", "b"), 2*time.Second, 3*time.Second, 1)
		if got := c.brokenAt("c"); got != "ab ba" {
			t.Fatalf("broken: %q", got)
		}
	}
	c.run(flapWindow + firstProbation)
	if c.maps["c"].OnProbation(c.now, "a") {
		t.Error("the stalls have counted as several breaks")
	}
}

func TestEarlierOutageDoesNotHideAFlappingLink(t *testing.T) {
	t.Parallel()
	c := newCluster("abc")
	c.flap(between("c", "ab"), 10*time.Second, time.Second, 1)
	c.flap(between("a", "b"), 2*time.Second, 3*time.Second, 4)
	if got := c.brokenAt("c"); got != "ab ba" {
		t.Errorf("broken: %q", got)
	}
}

func TestStallCountsOnceInAnyOrderOfItsProbes(t *testing.T) {
	t.Parallel()
	// Each stall holds back three probes, which began at these seconds. Only the last one is still in time.
	for _, order := range [][]int{{1, 2, 3}, {3, 2, 1}, {1, 3, 2}, {3, 1, 2}} {
		m, start := New("a"), time.Unix(1000, 0)
		for stalls := 1; stalls <= flapStalls; stalls++ {
			m.Note("b", Probe{Began: start, Ended: start, Answered: true})
			repaired := start.Add(3100 * time.Millisecond)
			for _, second := range order {
				began := start.Add(time.Duration(second) * time.Second)
				m.Note("b", Probe{Began: began, Ended: repaired, Answered: true})
			}
			if got, want := m.peers["b"].flaps(repaired), stalls == flapStalls; got != want {
				t.Errorf("order %v: after %d stalls, flaps is %t", order, stalls, got)
			}
			start = start.Add(5 * time.Second)
		}
	}
}

func TestProbationGrowsWithEachBreak(t *testing.T) {
	t.Parallel()
	c := newCluster("abc")
	m := c.maps["c"]
	wantProbation := func(want time.Duration) {
		t.Helper()
		c.flap(between("a", "b"), 10*time.Second, want-time.Second, 1)
		if !m.OnProbation(c.now, "a") || m.Unreached("a") || m.OnProbation(c.now, "c") {
			t.Fatalf("shortly before %s: %+v", want, m.records)
		}
		c.run(4 * time.Second)
		if m.OnProbation(c.now, "a") {
			t.Fatalf("the probation is longer than %s", want)
		}
	}
	wantProbation(time.Minute)
	wantProbation(2 * time.Minute)
	wantProbation(4 * time.Minute)
	c.run(forgetAfter)
	wantProbation(time.Minute)
}

func TestOnlyARecentAnswerShowsThatAnotherServerServes(t *testing.T) {
	t.Parallel()
	m, now := New("a"), time.Unix(1000, 0)
	m.Note("b", Probe{Began: now, Ended: now, Answered: true})
	if m.AnotherServesAll(now) {
		t.Error("no server has said that it serves")
	}
	m.Note("c", Probe{Began: now, Ended: now, Answered: true, Report: protocol.LinkReport{ServesAll: true}})
	if !m.AnotherServesAll(now) || m.AnotherServesAll(now.Add(silence+time.Millisecond)) {
		t.Error("the answer must count, but only for a short time")
	}
}

func TestFaultyServerMakesNoOtherUnreached(t *testing.T) {
	t.Parallel()
	c := newCluster("abc")
	c.faulty = []string{"a"}
	c.lost = between("a", "b")
	c.run(20 * time.Second)
	m := c.maps["c"]
	if got := c.brokenAt("c"); got != "ab ba" || !m.Unreached("a") || m.Unreached("b") || m.OnProbation(c.now, "b") {
		t.Errorf("the broken links are %q, and the records %+v", got, m.records)
	}
}
