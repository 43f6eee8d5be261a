// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"bytes"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestReplicasGetTheSummariesOfTheMaster(t *testing.T) {
	virtual.Test(t, testReplicasGetTheSummariesOfTheMaster)
}

func testReplicasGetTheSummariesOfTheMaster(t *testing.T) {
	g := startReplicas(t, 3)
	master := g.replicas[0].server.Broker().Probe().Store
	g.accepts(g.replicas[0], "first message")
	g.accepts(g.replicas[0], "the message with which the followers ask for summaries")
	from := master.LogEnd()
	g.accepts(g.replicas[0], "a summarized message")
	to := master.Readable()
	want := master.AppendSummaries(nil, from, to)
	for _, r := range g.replicas[1:] {
		if got := r.server.Broker().Probe().Store.AppendSummaries(nil, from, to); len(got) == 0 || !bytes.Equal(got, want) {
			t.Errorf("replica %d has the summaries %x, and the master %x", r.id, got, want)
		}
	}
}
