// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// One server after the other is the master of a topic, and is cut off from the others for long, while clients still reach it. Its name server
// never learns the new master. Each producer uses one of the name servers, and must find the new master during each cut.
func TestClientsLeaveIsolatedServer(t *testing.T) {
	if os.Getenv(faultsVariable) == "" {
		t.Skip("this test takes long and needs network namespaces: make faults")
	}
	for _, generation := range generations {
		rig.JavaClient(t, generation) // compiling the clients needs the network
	}
	if !rig.OwnNetwork(t) {
		return
	}
	f := &faults{t: t, Hosts: rig.StartHosts(t, 3)}
	f.awaitInSync()
	const topic = "Isolated"
	rig.Goddard(t, "topic", "create", topic, "-n", f.NameServer(), "--broker", rig.Groups[0])
	ledgers := map[string]*ledger{}
	for _, client := range []string{javaV5, javaV4, goV2, goSDK} {
		ledgers[client] = newLedger()
		startPeer(t, f, ledgers[client], client, "load", topic, "p", 0, 50).awaitReady()
	}
	allSend := func(when string) {
		t.Helper()
		began, before := time.Now(), map[string]int{}
		for client, l := range ledgers {
			before[client] = l.ackedCount()
		}
		eventually(t, 3*time.Minute, func() string { return fmt.Sprintf("%s, these producers send: %v", when, before) }, func() bool {
			for client, n := range before {
				if ledgers[client].ackedCount() > n+1 { // one may have been on its way
					t.Logf("%s, %s sends after %s", when, client, time.Since(began).Round(100*time.Millisecond))
					delete(before, client)
				}
			}
			return len(before) == 0
		})
	}
	allSend("at the start")
	for i := range 3 {
		f.elect(rig.Groups[1], (i+1)%3) // otherwise the controllers would move one of the masters
		f.elect(rig.Groups[0], i)
		pause(31_000) // until all have this route: the previous master would forward their messages
		if master, _ := f.InSync(t, rig.Groups[0]); master != i {
			t.Fatalf("the master is on server %d, want %d", master, i)
		}
		reconnect := f.cut(i, rig.FromServers, rig.ToServer)
		allSend(fmt.Sprintf("without server %d", i))
		reconnect()
		f.awaitInSync()
	}
}

// elect runs 'goddard cluster elect' for the broker of a group on server i.
func (f *faults) elect(group string, i int) {
	f.t.Helper()
	for line := range strings.Lines(rig.Goddard(f.t, "cluster", "elect", group, "-n", f.NameServer(), "-o", "json")) {
		var r struct {
			BrokerID      int
			BrokerAddress string
		}
		if json.Unmarshal([]byte(line), &r) == nil && r.BrokerAddress == f.Broker(i, group) {
			rig.Goddard(f.t, "cluster", "elect", group, "-n", f.NameServer(), "--id", fmt.Sprint(r.BrokerID))
			return
		}
	}
	f.t.Fatalf("server %d has no broker of %s", i, group)
}
