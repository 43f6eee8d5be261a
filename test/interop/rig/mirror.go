// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rig

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
)

// JavaGroup is the broker group broker-a of Java brokers. Its name server is Goddard's, as before a planned cut-over.
type JavaGroup struct {
	NameServer string

	version    string // "4" or "5"
	brokers    []*oracle
	controller *oracle
}

// StartJavaMaster starts a master with some slaves. version is "4" or "5". All processes are stopped when the test ends.
func StartJavaMaster(t *testing.T, version string, slaves int, set ...string) *JavaGroup {
	t.Helper()
	g := newJavaGroup(t, version)
	g.add(t, set)
	for i := range slaves {
		g.add(t, set, "brokerRole=SLAVE", fmt.Sprint("brokerId=", i+1))
	}
	return g
}

// StartJavaDLedger is like StartJavaMaster for the members of a DLedger group.
func StartJavaDLedger(t *testing.T, version string, members int, set ...string) *JavaGroup {
	t.Helper()
	g := newJavaGroup(t, version)
	var peers []string
	for i := range members {
		peers = append(peers, fmt.Sprintf("n%d-%s", i, FreeAddr(t)))
	}
	for i := range members {
		g.add(t, set, "enableDLegerCommitLog=true", "dLegerGroup=broker-a", "dLegerPeers="+strings.Join(peers, ";"), fmt.Sprint("dLegerSelfId=n", i))
	}
	return g
}

// StartJavaControlled is like StartJavaMaster for brokers of RocketMQ 5 with a Java controller.
func StartJavaControlled(t *testing.T, brokers int, set ...string) *JavaGroup {
	t.Helper()
	g := newJavaGroup(t, "5")
	g.controller = newOracle(t, nil)
	port := strconv.Itoa(testport.Claim(t))
	if err := g.controller.run("controller", g.controller.dir, port); err != nil {
		t.Fatal(err)
	}
	for range brokers {
		g.add(t, set, "enableControllerMode=true", "controllerAddr=127.0.0.1:"+port, "brokerId=-1", "brokerRole=SLAVE")
	}
	return g
}

func newJavaGroup(t *testing.T, version string) *JavaGroup {
	t.Helper()
	g := &JavaGroup{NameServer: FreeAddr(t), version: version}
	startAll(t, []*process{command(t, "nameserver", "--data", t.TempDir(), "--nameserver-listen", g.NameServer, "--http-listen", "127.0.0.1:0")})
	return g
}

func (g *JavaGroup) add(t *testing.T, common []string, own ...string) {
	t.Helper()
	o := newOracle(t, slices.Concat(common, own))
	o.port = testport.Claim(t, 8, 10, 11)
	g.brokers = append(g.brokers, o)
	g.Start(t, len(g.brokers)-1)
}

// Start starts a broker that was killed.
func (g *JavaGroup) Start(t *testing.T, broker int) {
	t.Helper()
	o := g.brokers[broker]
	if err := o.run(append([]string{"broker", g.version, o.dir, fmt.Sprint(o.port + 10), g.NameServer}, o.set...)...); err != nil {
		t.Fatal(err)
	}
}

// Kill kills a broker, if it runs.
func (g *JavaGroup) Kill(broker int) { _ = g.brokers[broker].run("kill", g.brokers[broker].dir) }

// Addr returns the address of a broker.
func (g *JavaGroup) Addr(broker int) string { return g.brokers[broker].Broker() }

// Store returns the directory of a broker's store.
func (g *JavaGroup) Store(broker int) string { return g.brokers[broker].Store() }

// PreventElections kills the controller, or else all brokers but the master.
func (g *JavaGroup) PreventElections(master int) {
	if g.controller != nil {
		_ = g.controller.run("kill", g.controller.dir)
		return
	}
	for i := range g.brokers {
		if i != master {
			g.Kill(i)
		}
	}
}

// Master waits until the name server has a master, and returns its number.
func (g *JavaGroup) Master(t *testing.T) int {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		_, body, _ := Call(t.Context(), g.NameServer, 106, nil, nil)
		m := masterAddr.FindSubmatch(body)
		if i := slices.IndexFunc(g.brokers, func(o *oracle) bool { return m != nil && o.Broker() == string(m[1]) }); i >= 0 {
			return i
		}
	}
	t.Fatal("the Java brokers have no master")
	return -1
}

// Mirror is a Goddard server that follows another cluster.
type Mirror struct {
	NameServer, Broker string

	server *process
}

// StartMirror starts a mirror of the cluster with the name server source, and stops it when the test ends.
func StartMirror(t *testing.T, source string, flags ...string) *Mirror {
	t.Helper()
	m := &Mirror{NameServer: FreeAddr(t), Broker: freeBrokerAddr(t, defaultGroups)}
	m.server = command(t, append([]string{"server", "--mirror", source, "--data", t.TempDir(), "--nameserver-listen", m.NameServer,
		"--broker-listen", m.Broker, "--http-listen", "127.0.0.1:0", "--grpc-listen", "127.0.0.1:0"}, flags...)...)
	startAll(t, []*process{m.server})
	return m
}

// Restart kills the server and starts it again.
func (m *Mirror) Restart(t *testing.T) {
	t.Helper()
	m.server.kill()
	if err := start(m.server); err != nil {
		t.Fatal(err)
	}
}

// Promote runs goddard mirror promote, and returns its output. Meanwhile it calls operator with the output so far, again and again.
func (m *Mirror) Promote(t *testing.T, operator func(output string), flags ...string) string {
	t.Helper()
	p := command(t, append([]string{"mirror", "promote", "-n", m.NameServer}, flags...)...)
	if err := p.start(); err != nil {
		t.Fatal(err)
	}
	kill := func() { _ = p.cmd.Process.Kill() }
	defer kill()
	defer time.AfterFunc(4*time.Minute, kill).Stop()
	ended := make(chan error, 1)
	go func() { ended <- p.cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			if err != nil {
				t.Fatalf("goddard mirror promote: %v: %s", err, p.log.Bytes())
			}
			return string(p.log.Bytes())
		case <-time.After(50 * time.Millisecond):
			operator(string(p.log.Bytes()))
		}
	}
}

// command returns a process of the built binary that is not started yet.
func command(t *testing.T, args ...string) *process {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	return &process{args: append([]string{bin}, args...)}
}
