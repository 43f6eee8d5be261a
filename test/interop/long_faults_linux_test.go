// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// longFault is longer than queue locks (60 s) and registrations of clients and brokers (120 s) last.
const longFault = 150 * time.Second

// The server with the master of a topic fails for minutes. Consumers of all clients must receive new messages of all queues before it is back,
// and also afterwards. Ordered consumers must keep the order, although the old master may still think that they have locked its queues.
func TestConsumersDuringLongFaults(t *testing.T) {
	if os.Getenv(faultsVariable) == "" {
		t.Skip("this test takes long and needs network namespaces: make faults")
	}
	for _, generation := range generations {
		rig.JavaClient(t, generation) // compiling the clients needs the network
	}
	for name, fail := range map[string]func(f *faults, i int) (end func()){
		"frozen": func(f *faults, i int) func() {
			f.Freeze(i)
			return func() { f.Continue(i) }
		},
		"unreachable": func(f *faults, i int) func() { return f.cut(i, rig.FromAll) },
		"isolated":    func(f *faults, i int) func() { return f.cut(i, rig.FromServers, rig.ToServer) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if rig.OwnNetwork(t) {
				consumeDuring(&faults{t: t, Hosts: rig.StartHosts(t, 3)}, fail)
			}
		})
	}
}

func consumeDuring(f *faults, fail func(f *faults, i int) (end func())) {
	t := f.t
	const topic = "Long"
	f.awaitInSync()
	rig.Goddard(t, "topic", "create", topic, "-n", f.NameServer(), "--broker", rig.Groups[0], "--queues", "4")
	groups := []struct {
		mode    string
		clients []string
		*ledger
	}{
		{"concurrent", []string{javaV5}, newLedger()},
		{"concurrent", []string{javaV4}, newLedger()},
		{"concurrent", []string{goV2}, newLedger()},
		{"concurrent", []string{goSDK, goSDK}, newLedger()},
		{"orderly", []string{javaV5, javaV4}, newLedger()},
		{"orderly", []string{goSDK, goSDK}, newLedger()},
	}
	for n, g := range groups {
		for _, client := range g.clients {
			startPeer(t, f, g.ledger, client, "worker", topic, fmt.Sprint("Group", n), g.mode, "none", -1).awaitReady()
		}
	}
	sent := newLedger()
	startPeer(t, f, sent, goSDK, "load", topic, "key", 8, 100).awaitReady()

	// allReceive waits until all groups have all messages so far, and some new ones.
	allReceive := func(when string, limit time.Duration) {
		t.Helper()
		before, began := sent.ackedCount(), time.Now()
		eventually(t, limit, func() string { return when + ", messages are sent" }, func() bool { return sent.ackedCount() > before+16 })
		now := time.Now()
		for _, g := range groups {
			g.expect(sent)
			g.awaitAllExcept(t, limit-time.Since(began), now.Before)
		}
	}
	allReceive("at the start", 4*time.Minute)
	pause(35_000) // until all have the routes of the retry topics
	master, _ := f.InSync(t, rig.Groups[0])
	failed := time.Now()
	end := fail(f, master)
	time.Sleep(longFault - 20*time.Second)
	// While a server is cut off, rocketmq-client-go gets messages only once a minute (docs/reference/reliability.md), so the limit has to be above that.
	allReceive("during the fault", 90*time.Second)
	time.Sleep(longFault - time.Since(failed))
	end()
	back := time.Now()
	f.awaitInSync()
	pause(100_000) // the server gets a master again
	allReceive("after the fault", 4*time.Minute)

	for _, g := range groups {
		g.check(t)
		all := g.all()
		oneMessageEach(t, all)
		if g.mode == "orderly" {
			inOrder(t, all, func(d delivery) string { return fmt.Sprint("queue ", d.queue) }, func(d delivery) int64 { return d.offset })
		}
		repeats, _ := g.repeats()
		t.Logf("%s %v: messages waited up to %v during the fault and %v after it; %d acknowledged, %d repeated deliveries",
			g.mode, g.clients, g.longestWait(failed, back), g.longestWait(back, time.Now()), g.ackedCount(), repeats)
	}
}

// cut disconnects a server, and returns a function that connects it again.
func (f *faults) cut(i int, cuts ...rig.Cut) (end func()) {
	for _, cut := range cuts {
		f.Cut(f.t, i, cut)
	}
	return func() {
		for _, cut := range cuts {
			f.Reconnect(f.t, i, cut)
		}
	}
}
