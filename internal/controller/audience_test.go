// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
)

func TestOnlyVotersGetHeartbeatsOnceTheUpgradeIsFinished(t *testing.T) {
	t.Parallel()
	c := &Controller{view: newView(&Config{}, 1)}
	c.view.state.Nodes = []Node{{ID: 1, Addr: "a:1"}, {ID: 2, Addr: "b:1"}, {ID: 3, Addr: "c:1"}, {ID: 4, Addr: "a:1"}}
	c.view.voters = []uint64{1, 2}
	c.view.state.Format = dataformat.V10
	if got := c.Bystanders(); len(got) > 0 {
		t.Errorf("during the upgrade: %v", got)
	}
	c.view.state.Format = dataformat.V11
	if got := c.Bystanders(); !slices.Equal(got, []string{"c:1"}) {
		t.Errorf("after the upgrade: %v", got)
	}
}

func TestNewVoterWaitsForHeartbeats(t *testing.T) {
	t.Parallel()
	e, v := newElection(), newView(&Config{}, 1)
	v.live, v.state.Format = e.Liveness, dataformat.V11
	for _, voters := range [][]uint64{{2}, {1, 2}} {
		v.voters = voters
		v.updateBystanderLocked()
		if !v.live.Alive(e.now, e.g, e.g.Replica(1)) {
			t.Errorf("with the voters %v, the master has failed at once", voters)
		}
		e.now = e.now.Add(time.Hour)
	}
	if v.live.Alive(e.now, e.g, e.g.Replica(1)) || v.live.reach != e.reach {
		t.Error("a silent master must fail, and the links must stay known")
	}
}
