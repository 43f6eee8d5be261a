// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// nameServer is the address of a server for startPeer.
type nameServer string

func (s nameServer) NameServer() string { return string(s) }

// Each client sends to its own ordered topic while the queues are doubled. Its orderly consumer starts afterwards, when
// the old and the new queues have a backlog, and must get the messages of each key in order.
func TestOrderThroughAGrowth(t *testing.T) {
	const (
		javaGRPC = "java-grpc"
		keys     = 16
		pauseMs  = 50
	)
	grpcLoad, grpcWorker := grpcJava(t, "GrpcOrdered"), grpcJava(t, "GrpcOrdered") // before TestExamples installs the same client
	t.Parallel()
	addr, grpc := rig.StartSingle(t)
	goddard := func(args ...string) string { return rig.Goddard(t, append(args, "-n", addr)...) }
	clients := []string{javaV5, javaGRPC, goV2, goSDK}
	name := func(client string) string { return fmt.Sprint("Growing", slices.Index(clients, client)) }
	ledgers, loads := map[string]*ledger{}, map[string]*peer{}
	for _, c := range clients {
		goddard("topic", "create", name(c), "--order", "--queues", "2")
		goddard("group", "create", name(c), "--orderly")
		goddard("offset", "reset", name(c), name(c), "--to", "latest", "--yes")
		ledgers[c] = newLedger()
		if c == javaGRPC {
			grpcLoad.Args = append(grpcLoad.Args, grpc, name(c), "load", fmt.Sprint(keys), fmt.Sprint(pauseMs))
			loads[c] = runPeer(t, ledgers[c], c, "load", grpcLoad)
		} else {
			loads[c] = startPeer(t, nameServer(addr), ledgers[c], c, "load", name(c), "k", keys, pauseMs)
		}
		loads[c].awaitReady()
	}
	awaitSends := func(c string) {
		want := ledgers[c].ackedCount() + 4*keys
		eventually(t, time.Minute, func() string { return c + " sends" }, func() bool { return ledgers[c].ackedCount() >= want })
	}
	for _, c := range clients {
		awaitSends(c)
		goddard("topic", "expand", name(c), "--queues", "4", "--settle", "40s") // The clients keep their default of 30 s.
	}
	for _, c := range clients {
		eventually(t, 2*time.Minute, func() string { return "the growth of " + name(c) }, func() bool {
			time.Sleep(time.Second) // Each look starts a process.
			return strings.Contains(goddard("topic", "describe", name(c)), "has grown")
		})
		awaitSends(c)
		loads[c].leave()
	}
	for _, c := range clients {
		t.Run(c, func(t *testing.T) {
			l := ledgers[c]
			if c == javaGRPC {
				grpcWorker.Args = append(grpcWorker.Args, grpc, name(c), "worker")
				runPeer(t, l, c, "worker", grpcWorker).awaitReady()
			} else {
				startPeer(t, nameServer(addr), l, c, "worker", name(c), name(c), "orderly", "none", -1).awaitReady()
			}
			l.awaitAll(t, 2*time.Minute)
			all := l.all()
			slices.SortStableFunc(all, func(a, b delivery) int { return cmp.Compare(a.begin, b.begin) })
			inOrder(t, all, func(d delivery) string { return d.key }, func(d delivery) int64 { return int64(d.seq) })
			if !slices.ContainsFunc(all, func(d delivery) bool { return d.queue >= 2 }) {
				t.Error("no message has come from a new queue")
			}
			for event := range l.events {
				t.Errorf("the producer reports %q", event)
			}
		})
	}
}
