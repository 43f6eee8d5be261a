// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
)

// A slave cannot apply a record. It fetches the tables again, and so gets the change.
func TestSlaveCopiesTablesAfterUnappliedRecord(t *testing.T) {
	t.Parallel()
	master, slave := startGroup(t)
	const copied = "copied topics, groups and offsets of the master"
	before := strings.Count(slave.log.String(), copied)
	master.Probe().State.Term().Write(statelog.Group, []byte("{damaged"))
	if err := master.Probe().State.WaitCommitted(); err != nil {
		t.Fatal(err)
	}
	slave.until("the slave has copied the tables again", func() bool {
		return strings.Count(slave.log.String(), copied) > before && slave.Probe().State.Complete()
	})
	if !strings.Contains(slave.log.String(), "cannot apply a change of the master") {
		t.Error("the slave does not report the record")
	}
}

// A member of the in-sync set cannot apply a record. It registers as suspect, which no controller elects, and joins again with a new copy.
func TestReplicaWithUnappliedRecordIsSuspect(t *testing.T) {
	t.Parallel()
	g := startReplicas(t, 2)
	master, follower := g.replicas[0], g.replicas[1]
	g.accepts(master, "before")
	first := follower.server.Broker()
	g.hold(true) // it stays in the in-sync set for now
	master.server.Broker().Probe().State.Term().Write(&statelog.Kind{Name: "of a newer version", BehindFence: true}, nil)
	master.server.Broker().Probe().Store.Commit()
	follower.until("it waits as a suspect", func() bool {
		return follower.server.Broker() != first && strings.Contains(follower.log.String(), "waits until the other brokers of the group continue without it")
	})
	g.hold(false)
	follower.until("it has joined again", func() bool { return follower.server.Broker().Probe().State.Complete() && len(g.members()) == 2 })
	g.accepts(master, "after")
	g.has(follower, "before", "after")
}
