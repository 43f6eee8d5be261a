// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Both promotions with the code of 'goddard mirror promote', under applications that keep running.
var _ = register(
	feature{name: "cutover", share: 0.1, only: withMirror, configure: configureMirror, start: startMirror, disaster: func(w *world, rng *rand.Rand) {
		w.cutOver(rng, false)
		w.checkFence(rng)
		w.swapSites()
	}},
	feature{name: "disturbed-cutover", share: 0.1, only: withMirror, configure: configureMirror, start: startMirror, disaster: func(w *world, rng *rand.Rand) {
		w.cutOver(rng, true)
		w.checkFence(rng)
		w.swapSites()
	}},
	feature{name: "drill", share: 0.1, only: withMirror, configure: configureMirror, start: startMirror, disaster: drill},
)

func addrsOf(servers []*server) (addrs []string) {
	for _, s := range servers {
		addrs = append(addrs, s.addr())
	}
	return addrs
}

// command runs a command for the mirror in a process of its own, which is killed after a time.
func (w *world) command(life time.Duration, run func(context.Context, *clusteradmin.MirrorSite, *admin.Conn) error) error {
	process := w.network.Process(operatorHost)
	ctx, cancel := context.WithTimeout(w.ctx, life)
	defer cancel()
	context.AfterFunc(ctx, process.Kill)
	var conns []*admin.Conn
	for _, site := range [][]*server{w.standby, w.servers()} {
		a, err := admin.New(admin.Config{NameServers: addrsOf(site), Dial: process.Dial, Credentials: operatorKey})
		w.must(err)
		defer func() { _ = a.Close() }()
		conns = append(conns, a)
	}
	site, err := clusteradmin.ReadMirrorSite(ctx, conns[0])
	if err != nil {
		return err
	}
	return run(ctx, site, conns[1])
}

const redirectTime = routeRefresh + time.Second

// cutOver is the planned promotion. Rule: unless it is disturbed, it needs one attempt, and no send fails.
func (w *world) cutOver(rng *rand.Rand, disturbed bool) {
	attempt := func(life time.Duration, step func(*clusteradmin.Cutover, context.Context) error) error {
		return w.command(life, func(ctx context.Context, site *clusteradmin.MirrorSite, source *admin.Conn) error {
			c, err := clusteradmin.NewCutover(ctx, clusteradmin.CutoverOptions{
				Mirror: site, Source: source, Settle: redirectTime, Report: func(text string) { w.logf("cut-over: %s", text) },
			})
			if err != nil {
				return err
			}
			return step(c, ctx)
		})
	}
	w.awaitMirror()
	if disturbed {
		life, faults := redirectTime+upTo(rng, 100*latency), w.random("faults of the cut-over")
		together(func() { w.logf("interrupted cut-over: %v", attempt(life, (*clusteradmin.Cutover).Run)) }, func() {
			w.sleep(pick(faults, []time.Duration{upTo(faults, life), life - upTo(faults, 50*latency), life}))
			w.outage(faults, []*server{pick(faults, slices.Concat(w.servers(), w.standby))}, (*server).kill)
		})
		if rng.IntN(2) == 0 {
			w.do("undo", func() error {
				if err := attempt(patience, (*clusteradmin.Cutover).Undo); err != nil && !strings.Contains(err.Error(), "finish the cut-over") {
					return err
				}
				return nil
			})
		}
		w.do("cut over", func() error { return attempt(patience, (*clusteradmin.Cutover).Run) })
		return
	}
	w.sleep(routeRefresh) // after earlier faults
	began := time.Now()
	w.must(attempt(patience, (*clusteradmin.Cutover).Run))
	ended := time.Now().Add(2 * time.Second)
	w.sleep(6 * time.Second)
	var firstFailed time.Time
	w.model.each(func(m *message) {
		if m.sent.After(began) && m.sent.Before(ended) && m.acked.IsZero() && !m.oldRoute { // clients have to refresh routes within --settle
			if firstFailed.IsZero() {
				firstFailed = m.sent
			}
			// replication.md: a promoted mirror begins with one replica, which is no majority.
			if !w.has("majority") || m.sent.Sub(firstFailed).Abs() > time.Second {
				w.failf("the cut-over has made the send of %s fail", m)
			}
		}
	})
}

// checkFence restarts servers of the old site. Rules: none of its brokers accepts a message, and the applications go on.
func (w *world) checkFence(rng *rand.Rand) {
	losePower(w, rng)
	send := &remoting.Command{Code: protocol.SendMessageV2, Body: []byte("late")}
	for _, field := range strings.Fields("a=late b=SELF_TEST_TOPIC c=TBW102 d=1 e=0 f=0 g=0 h=0") {
		key, value, _ := strings.Cut(field, "=")
		send.Fields.Add(key, value)
	}
	list := &remoting.Command{Code: protocol.GetBrokerClusterInfo}
	list.Fields.Add(protocol.OwnBrokersField, "true")
	w.eventually("the old site is fenced", func() error {
		resp, err := w.admin().AskNameServer(w.ctx, list)
		if err != nil {
			return err
		}
		info, err := admin.Read[protocol.ClusterInfo](resp, "the brokers")
		if err != nil || len(info.BrokerAddrTable) < w.shape.groups {
			return errors.Join(err, errors.New("groups are missing"))
		}
		for _, g := range info.BrokerAddrTable {
			if _, err := w.admin().Ask(w.ctx, g.Master(), send); err == nil {
				w.failf("%s of the old site has stored a message", g.Master())
			} else if !strings.Contains(err.Error(), "is fenced") {
				return err
			}
		}
		return nil
	})
	w.awaitConsumers()
}

// swapSites gives applications and operator the addresses of the promoted site, and stops the other one.
func (w *world) swapSites() {
	w.stopClients()
	w.mu.Lock()
	w.members, w.standby = w.standby, w.members
	w.mu.Unlock()
	for _, s := range w.standby {
		s.kill()
	}
	w.connectOperator()
	w.awaitHealth()
	w.startClients()
}

// drill loses the first site with a tail, forces the promotion, lets the site return as the mirror, and cuts back to it.
func drill(w *world, rng *rand.Rand) {
	w.awaitMirror()
	heal := w.network.Cut(func(from, to string) bool {
		return strings.HasPrefix(to, "127.77.2.") && strings.HasPrefix(from, "127.77.0.")
	})
	cut := time.Now()
	w.sleep(4 * time.Second)
	var tail []*message
	w.model.each(func(m *message) {
		if m.sent.After(cut) && m.owed() && m.queue != (client.Queue{}) {
			tail = append(tail, m)
		}
	})
	for _, s := range w.servers() {
		s.kill()
	}
	lost := time.Now()
	w.sleep(time.Second)
	heal()
	w.must(w.command(patience, func(ctx context.Context, site *clusteradmin.MirrorSite, _ *admin.Conn) error {
		complete := lost.UnixMilli()
		for _, g := range site.Groups {
			complete = min(complete, g.CompleteUntil)
		}
		w.model.rollBack(period{time.UnixMilli(complete), lost}, ruleMirror)
		return errors.Join(site.Force(ctx), errOf(site.QueueEnds(ctx)))
	}))
	stop := w.balanceToMirror()
	w.sleep(2 * routeRefresh)
	w.awaitConsumers()
	w.swapSites()
	stop()

	for _, s := range w.standby {
		s.source, s.join = w.nameServers(), addrsOf(w.standby)
		s.start()
	}
	w.awaitMirror()
	w.checkTails(tail)
	w.cutOver(rng, false)
	w.swapSites()
}

// balanceToMirror passes the connections and the HTTP requests for the lost site on to the mirror, like a load balancer.
func (w *world) balanceToMirror() (stop func()) {
	var balancers []*virtual.Process
	w.balanceTo(w.standby)
	for i, s := range w.servers() {
		balancer, target := w.network.Process(s.Host), w.standby[i%len(w.standby)].Host
		balancers = append(balancers, balancer)
		context.AfterFunc(w.ctx, balancer.Kill)
		for _, port := range []string{":9876", grpcPort, kafkaPort, listenerPort} {
			w.forward(balancer, port, func() string { return target })
		}
	}
	return func() {
		w.balanceTo(nil)
		for _, b := range balancers {
			b.Kill()
		}
	}
}

// checkTails checks that the returned site has saved the messages that only it had.
func (w *world) checkTails(tail []*message) {
	var saved []byte
	for _, s := range w.standby {
		for _, name := range filesBelow(s.Disk, dataDir) {
			if strings.Contains(name, "truncated") {
				content, err := vfs.ReadFile(s.Disk, name)
				w.must(err)
				saved = append(saved, content...)
			}
		}
	}
	for _, m := range tail {
		if !bytes.Contains(saved, m.body()) {
			w.must(fmt.Errorf("the old site has not saved %s", m))
		}
	}
}
