// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller_test

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A new broker restarts, and then a delayed copy of its first registration arrives. That copy must not add a broker.
func TestLateRegistrationAddsNoBroker(t *testing.T) {
	virtual.Test(t, testLateRegistrationAddsNoBroker)
}

func testLateRegistrationAddsNoBroker(t *testing.T) {
	servers := startCluster(t, 1)
	c := newClient(t)
	var addrs [2]string
	for i := range addrs {
		l := testport.Listen(t)
		defer l.Close()
		addrs[i] = l.Addr().String()
	}
	const refused = 0
	for _, step := range []struct {
		situation          string
		addr               string
		id                 int64
		instance, previous string
		wantID             int64
	}{
		{"the first start", addrs[0], 0, "a", "", 1},
		{"a copy of the first request before the restart", addrs[0], 0, "a", "", 1},
		{"the second start", addrs[0], 1, "b", "a", 1},
		{"a copy of the first request after one restart", addrs[0], 0, "a", "", refused},
		{"the third start", addrs[0], 1, "c", "b", 1},
		{"a copy of the first request after two restarts", addrs[0], 0, "a", "", refused},
		{"a start with an empty disk", addrs[0], 0, "d", "", 2},
		{"another broker starts from a copy of that disk", addrs[1], 0, "e", "d", 3},
		{"the broker whose disk was copied repeats its request", addrs[0], 0, "d", "", 2},
	} {
		q := &protocol.RegisterReplicaRequest{
			ClusterName:       "C",
			BrokerName:        "broker-a",
			BrokerID:          step.id,
			BrokerAddr:        step.addr,
			Instance:          step.instance,
			PreviousInstances: step.previous,
		}
		var r protocol.RegisterReplicaResponse
		code := c.ask(servers, protocol.ControllerRegisterBroker, q, nil, &r, nil)
		if r.BrokerID != step.wantID || (code != protocol.Success) != (step.wantID == refused) {
			t.Fatalf("%s: response %d with id %d, want id %d", step.situation, code, r.BrokerID, step.wantID)
		}
	}
}
