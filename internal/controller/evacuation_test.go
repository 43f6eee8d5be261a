// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/health"
)

func TestReplicasLeaveAServerThatStaysImpaired(t *testing.T) {
	t.Parallel()
	slow := health.Record{Impaired: true, Acute: true, Cause: health.SlowDisk}
	onProbation := health.Record{Impaired: true, Symptom: slow.Symptom}
	wrongClock := health.Record{Impaired: true, Acute: true, Cause: health.WrongClock}
	for situation, row := range map[string]struct {
		record          health.Record
		lasts, setting  time.Duration
		breakAfter      time.Duration // when the symptom pauses for 20 s; 0: never
		wantReplicasOn1 int
	}{
		"slow for long":        {slow, 70 * time.Second, time.Minute, 0, 1},
		"slow for a moment":    {slow, 50 * time.Second, time.Minute, 0, 3},
		"slow with a break":    {slow, 110 * time.Second, time.Minute, 40 * time.Second, 3},
		"moves are turned off": {slow, time.Hour, 0, 0, 3},
		"on probation":         {onProbation, time.Hour, time.Minute, 0, 3},
		"a wrong clock":        {wrongClock, time.Hour, time.Minute, 0, 3},
	} {
		s := newSite(t, 5, 3, 5)
		s.settle()
		server := nodeName(siteID(1))
		s.live.verdict = health.Verdict{server: row.record}
		var e evacuation
		for passed := time.Duration(0); passed < row.lasts; passed += 5 * time.Second {
			s.now = s.now.Add(5 * time.Second)
			if row.breakAfter > 0 && passed >= row.breakAfter && passed < row.breakAfter+20*time.Second {
				continue
			}
			for _, g := range s.state.Groups {
				if r := g.newestOn(server); r != nil {
					report := health.Report{MoveAfterMillis: row.setting.Milliseconds()}
					s.live.Heard(s.now, g.Name, r.ID, Heartbeat{Registration: r.Registration, Health: report})
				}
			}
			p := newPlanning(s.state, s.reports)
			if e.plan(s.now, p, s.live) != nil {
				s.apply(Event{Layout: &p.Layout})
			}
		}
		replicas := 0
		for _, hosts := range s.settle() {
			if len(hosts) != 3 {
				t.Errorf("%s: a group is on the servers %v", situation, hosts)
			}
			if slices.Contains(hosts, 1) {
				replicas++
			}
		}
		if replicas != row.wantReplicasOn1 {
			t.Errorf("%s: the server has %d replicas, want %d", situation, replicas, row.wantReplicasOn1)
		}
	}
}
