// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestForce(t *testing.T) {
	t.Parallel()
	now := time.Now()
	g := &Group{Name: "g", Epoch: 1, Master: 1, InSync: []int64{1}, SetEpoch: 1, Replicas: []*Replica{{ID: 1, Registration: 1}, {ID: 2, Registration: 1}, {ID: 3, Registration: 1}}}
	l := NewLiveness()
	l.Heard(now, "g", 1, Heartbeat{Registration: 1, LogEnd: 200})
	l.Heard(now, "g", 2, Heartbeat{Registration: 1, LogEnd: 100})
	refused := func(situation string, id int64, want string) {
		t.Helper()
		if e, err := l.Force(now, g, g.Replica(id)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %+v, error %v, want %q", situation, e, err, want)
		}
	}
	refused("the master runs", 2, "broker 1 () is the master of group g, and runs")
	g.Master = 0 // its process was restarted
	refused("a broker with all messages runs", 2, "broker 1 of group g becomes the master now")
	l.Ended(now, "g", 1, 1)
	refused("a broker that was never heard of", 3, "has not sent a heartbeat yet")
	e, err := l.Force(now, g, g.Replica(2))
	if err != nil {
		t.Fatal(err)
	}
	s := &State{Groups: []*Group{g}}
	if r := s.Apply(Event{Elect: e}); r.Err != nil || g.Master != 2 || g.Epoch != 2 || len(g.InSync) != 1 || !g.IsInSync(2) {
		t.Errorf("after the forced election: %+v, %v", g, r.Err)
	}
}

// A broker with a damaged log continues by itself only if no other one may have the messages.
func TestDamagedBrokerAlone(t *testing.T) {
	t.Parallel()
	now := time.Now()
	damage := protocol.SuspectDamage + " at offset 7"
	for _, test := range []struct {
		situation string
		suspect   protocol.Suspicion
		others    []*Replica
		elected   bool
	}{
		{"the only broker", damage, nil, true},
		{"the only broker, with an old backup", "its data is from an old backup or a copy", nil, false},
		{"another broker is registered", damage, []*Replica{{ID: 2, Registration: 1}}, false},
	} {
		g := &Group{Name: "g", Epoch: 3, InSync: []int64{1}, Replicas: append([]*Replica{{ID: 1, Registration: 2, Suspect: test.suspect}}, test.others...)}
		l := NewLiveness()
		l.Heard(now, "g", 1, Heartbeat{Registration: 2})
		e, err := l.Choose(now, g, 0)
		if elected := err == nil && e.Master == 1 && e.Lossy; elected != test.elected {
			t.Errorf("%s: %+v, %v", test.situation, e, err)
		}
		if err != nil && !strings.Contains(err.Error(), "'goddard cluster elect g --lossy'") {
			t.Errorf("%s: the error names no remedy: %v", test.situation, err)
		}
	}
}
