// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"testing"
	"time"
)

// A broker that crashes before it has saved its id comes back with another id. As the first master, the old id would be the whole in-sync set.
func TestFirstMasterHasSentAHeartbeat(t *testing.T) {
	t.Parallel()
	now, l := time.Now(), NewLiveness()
	g := &Group{Name: "g", Replicas: []*Replica{{ID: 1, Registration: 1}, {ID: 2, Registration: 1}}}
	l.Heard(now, g.Name, 1, Heartbeat{Registration: 1, Registering: true})
	l.Heard(now, g.Name, 2, Heartbeat{Registration: 1})
	if why, _ := l.NeedsMaster(now, g, 2); why != "" {
		t.Errorf("the election does not wait for the heartbeat: %s", why)
	}
	if why, _ := l.NeedsMaster(now.Add(firstElectionWait), g, 2); why == "" {
		t.Error("the election waits without a limit")
	}
	if e, err := l.Choose(now, g, 0); err != nil || e.Master != 2 {
		t.Errorf("election %+v, error %v, want broker 2", e, err)
	}
}
