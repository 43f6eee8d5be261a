// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// upgrading is the leader of three servers. Server 1 is the leader, and the other two have the brokers of one group.
// At first, all servers run and understand the newest data format.
type upgrading struct {
	*upgrades
	group *Group
	now   time.Time
}

func newUpgrading() *upgrading {
	v := newView(&Config{}, 1)
	u := &upgrading{group: v.state.addGroup("C", "g"), now: time.Now()}
	u.upgrades = &upgrades{view: v, membership: &membership{heard: map[uint64]time.Time{}}, formats: map[uint64]int{}}
	v.state.setNode(Node{ID: 1, Addr: "one:1"})
	for i, host := range []string{"two", "three"} {
		id := uint64(i + 2)
		v.state.setNode(Node{ID: id, Addr: host + ":1"})
		u.controllerReports(id, dataformat.Current, 0)
		u.brokerReports(u.addBroker(host+":2"), dataformat.Current, 0)
	}
	return u
}

func (u *upgrading) addBroker(addr string) int64 {
	r := u.group.addReplica()
	r.Addr = addr
	r.Registration = 1
	return r.ID
}

func (u *upgrading) controllerReports(id uint64, format int, ago time.Duration) {
	u.heardFormat(id, format)
	u.membership.heard[id] = u.now.Add(-ago)
}

func (u *upgrading) brokerReports(id int64, format int, ago time.Duration) {
	u.view.live.Heard(u.now.Add(-ago), "g", id, Heartbeat{Registration: 1, Format: format})
}

func TestWhatKeepsAnUpgradeFromFinishing(t *testing.T) {
	t.Parallel()
	const current, older = dataformat.Current, dataformat.V10
	startServer := protocol.UpgradeBlocker{Step: "start three:1 or remove it with 'goddard cluster remove'"}
	startBroker := protocol.UpgradeBlocker{Step: "start three:2 or remove it from the group (its format is unknown)"}
	for situation, row := range map[string]struct {
		change func(*upgrading)
		want   dataformat.Blockers
	}{
		"all servers run the newest version": {func(*upgrading) {}, nil},
		"a server responds just in time": {
			func(u *upgrading) { u.controllerReports(3, current, runningTimeout) },
			nil,
		},
		"a server with the newest version was stopped": {
			func(u *upgrading) { u.controllerReports(3, current, runningTimeout+time.Millisecond) },
			dataformat.Blockers{startServer},
		},
		"a server with an older version was stopped": {
			func(u *upgrading) { u.controllerReports(3, older, time.Minute) },
			dataformat.Blockers{startServer},
		},
		"a server has never reported its format": {
			func(u *upgrading) { delete(u.formats, 3) },
			dataformat.Blockers{startServer},
		},
		"a server runs an older version": {
			func(u *upgrading) { u.controllerReports(3, older, 0) },
			dataformat.Blockers{{Step: "upgrade three:1", Older: true}},
		},
		"a server was stopped together with its broker": {
			func(u *upgrading) {
				u.controllerReports(3, current, time.Minute)
				u.brokerReports(2, current, time.Minute)
			},
			dataformat.Blockers{startServer},
		},
		"a broker with the newest version was stopped": {
			func(u *upgrading) { u.brokerReports(2, current, time.Minute) },
			dataformat.Blockers{startBroker},
		},
		"a broker was restarted and has sent no heartbeat yet": {
			func(u *upgrading) { u.group.Replica(2).Registration++ },
			dataformat.Blockers{startBroker},
		},
		"a broker runs an older version": {
			func(u *upgrading) { u.brokerReports(2, older, 0) },
			dataformat.Blockers{{Step: "upgrade three:2 (format 10)", Older: true}},
		},
		"a broker with a new disk has replaced a stopped one": {
			func(u *upgrading) {
				u.brokerReports(2, older, time.Minute)
				u.brokerReports(u.addBroker("three:2"), current, 0)
			},
			nil,
		},
	} {
		u := newUpgrading()
		row.change(u)
		if got := u.upgradeBlockers(u.now); !slices.Equal(got, row.want) {
			t.Errorf("%s: blockers %+v, want %+v", situation, got, row.want)
		}
	}
}

func TestRequestToFinishAnUpgradeIsRefused(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		change func(*upgrading)
		code   int32
	}{
		"a server was stopped": {
			func(u *upgrading) { u.controllerReports(3, dataformat.Current, time.Minute) },
			protocol.ControllerInvalidRequest,
		},
		"a server is joining": {
			func(u *upgrading) { u.membership.beginChange(u.now) },
			protocol.SystemBusy,
		},
	} {
		t.Run(situation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				u := newUpgrading()
				row.change(u)
				var refusal error
				u.finishUpgrade(&remoting.Exchange{}, func(_ *remoting.Command, err error) { refusal = err })
				if !isCode(refusal, row.code) {
					t.Errorf("error %v, want code %d", refusal, row.code)
				}
			})
		})
	}
}
