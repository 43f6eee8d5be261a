// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// busyCluster is a cluster of three servers with a producer for each broker group.
type busyCluster struct {
	*outage
	leader, second, third *server
	// slow counts the sends that have failed, or have taken 250 ms.
	slow atomic.Int64
}

// newBusyCluster starts a busyCluster, whose producers use the listener of the third server.
func newBusyCluster(t *testing.T, groups int) *busyCluster {
	c := &busyCluster{outage: newOutage(t)}
	c.StartCluster(3, withSettings(fmt.Sprint("server --groups ", groups, " --listener ", outside), nil)...)
	c.nameServers = strings.Join(c.NameServers(), ";")
	c.define()
	servers := slices.Clone(c.Servers)
	at := slices.Index(c.NameServers(), c.state().Leader)
	c.leader, c.second, c.third = servers[at], servers[(at+1)%3], servers[(at+2)%3]
	if groups == 1 { // The master is to be on the second server.
		for c.masterOf("broker-a") != c.second {
			c.leader, c.second, c.third = c.second, c.third, c.leader
		}
		// A master measures stalls only with the messages that reach it during a cut.
		direct := c.connectAsJava(c.second.Host + ":10911")
		c.every(100*time.Millisecond, func() {
			_, _ = direct.CallUntil(t.Context(), time.Now().Add(3*time.Second), send("broker-a", "m")) // The master will move.
		})
	}
	c.behind.Store(c.third)
	for _, g := range c.state().Groups {
		w := c.connect(balancer)
		c.every(100*time.Millisecond, func() {
			began := time.Now()
			resp, err := w.CallUntil(t.Context(), began.Add(3*time.Second), send(g.Name, "m"))
			if err != nil || resp.Code != ok || time.Since(began) >= 250*time.Millisecond {
				c.slow.Add(1)
			}
		})
	}
	time.Sleep(2 * time.Second)
	return c
}

// state returns what the controller of the first server knows.
func (c *busyCluster) state() *protocol.ClusterState {
	w := c.connectAsJava(c.NameServers()[0])
	s := new(protocol.ClusterState)
	check(c.t, json.Unmarshal(w.want(ok, request(protocol.ControllerGetClusterState, "", "")).Body, s))
	return s
}

// wantNamed checks that a finding names all faulty servers, and that no finding blames another server.
func (c *busyCluster) wantNamed(faulty []*server) {
	list, _ := c.status("")
	named := false
	for _, e := range list {
		if e.Kind != findings.ServerImpaired && e.Kind != findings.LinkBroken {
			continue
		}
		for addr := range strings.SplitSeq(e.Subject, ",") {
			if !slices.ContainsFunc(faulty, func(s *server) bool { return strings.HasPrefix(addr, s.Host+":") }) {
				c.t.Errorf("a healthy server is blamed: %+v", e)
			}
		}
		named = named || !slices.ContainsFunc(faulty, func(s *server) bool { return !strings.Contains(e.Cause, s.Host+":") })
	}
	if !named {
		c.t.Errorf("the fault is at %s, but the findings are %+v", faulty[0].Host, list)
	}
}

func TestSendsStopWaitingForALinkThatStalls(t *testing.T) {
	t.Parallel()
	flap := func(down, up time.Duration) func(*busyCluster, virtual.Route) func() {
		return func(c *busyCluster, route virtual.Route) func() { return c.Flap(route, down, up) }
	}
	longCuts, shortCuts := flap(2*time.Second, 3*time.Second), flap(700*time.Millisecond, 1300*time.Millisecond)
	loss := func(c *busyCluster, route virtual.Route) func() { return c.Slow(route, virtual.Link{Loss: 0.15}) }
	second := func(c *busyCluster) []*server { return []*server{c.second} }
	for name, row := range map[string]struct {
		groups int
		faulty func(*busyCluster) []*server // It returns one server, or the two ends of a link.
		fault  func(*busyCluster, virtual.Route) (repair func())
	}{
		"long cuts":          {3, second, longCuts},
		"short cuts":         {3, second, shortCuts},
		"loss":               {3, second, loss},
		"at the only master": {1, second, shortCuts},
		"at the leader":      {3, func(c *busyCluster) []*server { return []*server{c.leader} }, shortCuts},
		"between two":        {3, func(c *busyCluster) []*server { return []*server{c.leader, c.second} }, longCuts},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			c := newBusyCluster(t, row.groups)
			defer c.end()
			faulty := row.faulty(c)
			route := betweenServers(c, faulty)
			repair := row.fault(c, route)
			time.Sleep(35 * time.Second)
			c.slow.Store(0)
			time.Sleep(15 * time.Second)
			if n := c.slow.Load(); n > 0 {
				t.Errorf("%d sends are slow, or fail", n)
			}
			repair()
			time.Sleep(3 * time.Second)
			c.wantNamed(faulty)
		})
	}
}

// betweenServers returns the link between two servers, or the links from one server to the others.
func betweenServers(c *busyCluster, faulty []*server) virtual.Route {
	if len(faulty) == 2 {
		return virtual.Between(faulty[0].Host, faulty[1].Host)
	}
	isServer := func(host string) bool {
		return slices.ContainsFunc([]*server{c.leader, c.second, c.third}, func(s *server) bool { return s.Host == host })
	}
	around := virtual.Around(faulty[0].Host)
	return func(from, to string) bool { return around(from, to) && isServer(from) && isServer(to) }
}

func TestDistanceAndRestartsAreNoStalls(t *testing.T) {
	virtual.Test(t, testDistanceAndRestartsAreNoStalls)
}

func testDistanceAndRestartsAreNoStalls(t *testing.T) {
	c := newBusyCluster(t, 3)
	defer c.end()
	defer c.Slow(betweenServers(c, []*server{c.leader}), virtual.Link{Delay: 50 * time.Millisecond})()
	for s, restarts := c.second, 0; restarts < 4; restarts++ {
		s.Stop()
		s = c.StartOn(s.Machine, s.Args...)
		time.Sleep(10 * time.Second)
		isAlarm := func(e findings.Episode) bool { return e.NeedsPerson() || e.Kind == findings.ServerImpaired }
		if list, _ := c.status(""); slices.ContainsFunc(list, isAlarm) {
			t.Fatalf("after %d restarts: %+v", restarts+1, list)
		}
	}
}

func TestSlaveWithAnACLFile(t *testing.T) {
	t.Parallel()
	for secret, want := range map[string]string{"shared": `"masterAddr"`, "another": "the master refuses this slave"} {
		virtual.Run(t, secret, func(t *testing.T) {
			o := newOutage(t)
			start := func(secret string, settings ...string) *server {
				home := t.TempDir()
				check(t, os.Mkdir(filepath.Join(home, "conf"), 0o700))
				text := "accounts:\n- {accessKey: operator, secretKey: " + secret + ", admin: true}\n"
				check(t, os.WriteFile(filepath.Join(home, "conf", "plain_acl.yml"), []byte(text), 0o600))
				return o.broker(append(settings, "brokerName=broker-a", "aclEnable=true", "rocketmqHome="+home)...)
			}
			o.Start("nameserver")
			start("shared", "brokerRole=SYNC_MASTER")
			start(secret, "brokerRole=SLAVE", "brokerId=1")
			time.Sleep(settleTime)
			operator := o.connectAsJava(testsite.Host(2) + ":10911")
			operator.keys = signing.Credentials{AccessKey: "operator", SecretKey: secret}
			operator.want(ok, request(protocol.GetBrokerHAStatus, "", ""), want)
			stranger := o.connectAsJava(testsite.Host(1) + ":10911")
			stranger.want(protocol.NoPermission, request(protocol.ExchangeBrokerHAInfo, "", ""))
		})
	}
}
