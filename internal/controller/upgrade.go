// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// The end of an upgrade: CONTROLLER_GET_UPGRADE (902502) and CONTROLLER_FINISH_UPGRADE (902503), Goddard only. Brokers
// send them, see package broker/replica/upgrade.

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// FinishUpgrade is the event that the cluster gives up the way back to versions that do not understand a data format.
type FinishUpgrade struct {
	Format int `json:"format"`
}

// Allows reports whether events of a data format above dataformat.Reversible may be proposed.
func (s *State) Allows(format int) bool { return s.Format >= format }

func (s *State) finishUpgrade(format int) {
	s.Format = max(s.Format, format)
	s.RefuseFormat4 = s.Format
}

// checkUnderstood returns an error if this binary must not take part in a cluster with a data format.
func checkUnderstood(format int) error {
	if format > dataformat.Current {
		return fmt.Errorf("the cluster uses data format %d, and this binary understands formats up to %d: "+
			"install the version of the other controllers", format, dataformat.Current)
	}
	return nil
}

// upgrades knows which data formats the other controllers understand. As the leader, it raises the format of the
// cluster when all of them are ready. It belongs to the goroutine of consensus.
type upgrades struct {
	log        *slog.Logger
	view       *view
	proposer   *proposer
	membership *membership

	formats   map[uint64]int // The highest format that each controller has reported, by id.
	beginning bool           // The event that creates the metadata is proposed, but not applied yet.
	finishing int            // The number of events that finish the upgrade, and are not applied yet.
}

// upgradeBlockers returns the controllers and brokers that may not understand the newest format. A server that does
// not run counts whatever it has reported before: it may have been stopped to go back. The leader calls
// upgradeBlockers on the goroutine of consensus.
func (up *upgrades) upgradeBlockers(now time.Time) (found dataformat.Blockers) {
	up.view.mu.Lock()
	defer up.view.mu.Unlock()
	for _, n := range up.view.state.Nodes {
		switch format := up.formats[n.ID]; {
		case n.ID == up.view.id:
		case format == 0 || !up.membership.responds(now, n.ID):
			found.AddUnknown(fmt.Sprintf("start %s or remove it with 'goddard cluster remove'", up.view.addrOfNode(n)))
		case format < dataformat.Current:
			found.AddOlder("upgrade " + up.view.addrOfNode(n))
		}
	}
	if len(found) > 0 { // their brokers would be named, too
		return found
	}
	for _, g := range up.view.state.Groups {
		for _, r := range g.Replicas {
			if up.view.live.Alive(now, g, r) {
				found.AddMember(dataformat.Member{Addr: r.Addr, Format: up.view.live.formatsOf(g, r).Format},
					dataformat.Current)
			} else if g.successorOf(r) == nil {
				found.AddMember(dataformat.Member{Addr: r.Addr}, dataformat.Current)
			}
		}
	}
	return found
}

// getUpgrade serves 902502.
func (up *upgrades) getUpgrade(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.UpgradeHeader
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	s := protocol.UpgradeStatus{
		Newest:   dataformat.Current,
		Finished: max(up.view.state.Format, dataformat.Reversible),
	}
	if s.Finished < s.Newest {
		s.Blockers = up.upgradeBlockers(time.Now())
		s.Inherits = q.Group == up.view.state.DefaultGroup || up.view.state.Mirror.Group(q.Group) != nil
	}
	done(&remoting.Command{Body: javajson.Marshal(&s, javajson.Standard)}, nil)
}

// finishUpgrade serves 902503.
func (up *upgrades) finishUpgrade(x *remoting.Exchange, done func(*remoting.Command, error)) {
	if up.view.state.Allows(dataformat.Current) {
		up.getUpgrade(x, done)
		return
	}
	now := time.Now()
	if found := up.upgradeBlockers(now); len(found) > 0 {
		done(nil, protocol.Errorf(protocol.ControllerInvalidRequest,
			"not all servers are known to understand data format %d: %s", dataformat.Current, found))
		return
	}
	if up.membership.isChanging(now) { // an older server may be joining
		done(nil, protocol.Errorf(protocol.SystemBusy, "the servers of the cluster are changing: try again"))
		return
	}
	up.finishing++
	up.proposer.propose(Event{Upgrade: &FinishUpgrade{Format: dataformat.Current}}, func(r Result) {
		if up.finishing--; r.Err != nil {
			done(nil, r.Err)
			return
		}
		up.log.Info("the upgrade of the cluster is finished; older versions of Goddard cannot join any more", "format",
			dataformat.Current, events.Cluster.Attr())
		up.getUpgrade(x, done)
	})
}

// requiredFormat returns the data format that a server must understand to read the raft log, including the proposed
// entries.
func (up *upgrades) requiredFormat() int {
	if up.finishing > 0 {
		return dataformat.Current
	}
	return max(up.view.state.Format, dataformat.Full)
}
