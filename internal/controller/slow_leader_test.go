// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/health"
)

func TestLeaderWithSlowLinksIsTheLastChoice(t *testing.T) {
	t.Parallel()
	e := newElection()
	e.after(time.Second, 1, 2, 3)
	e.blame(1, health.SlowMaster, true)
	e.verdict[serverOf(e.g.Replica(2))] = health.Record{SlowLinksSince: e.now}
	if elect, err := e.Choose(e.now, e.g, 1); err != nil || elect.Master != 3 {
		t.Errorf("election: %+v, %v", elect, err)
	}
	e.g.setInSync([]int64{1, 2})
	if h := e.planHealthSwitch(e.now, e.g); h != nil {
		t.Errorf("it takes the role from a master that works: %+v", h)
	}
	e.kill(1)
	if elect, err := e.Choose(e.now, e.g, 0); err != nil || elect.Master != 2 {
		t.Errorf("election without another candidate: %+v, %v", elect, err)
	}
}
