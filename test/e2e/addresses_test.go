// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

var threeGroups = []string{brokerName, "broker-b", "broker-c"}

// waitComplete waits until each of the three groups has a master that runs, and a broker of each server in sync.
func (c *cluster) waitComplete() {
	c.t.Helper()
	testrun.Eventually(c.t, "all groups have a master, and all brokers are in sync", func() bool {
		masters, inSync := c.masters(c.servers[0], threeGroups...)
		sum := 0
		for _, n := range masters {
			sum += n
		}
		return sum == len(threeGroups) && inSync == len(threeGroups)*len(c.servers) && !slices.ContainsFunc(c.servers, func(s *server) bool { return !s.isReady() })
	})
}

// filledCluster starts three servers with three groups. Each group has some of the returned messages of the topic "kept".
func filledCluster(t *testing.T) (*cluster, []string) {
	t.Helper()
	c := newCluster(t, 3, setup{})
	c.startAll()
	c.waitComplete()
	if r := run(t, "", "topic", "create", "kept", "-q", "1", "-n", c.clients().nameServer); r.code != 0 {
		t.Fatal(r.err)
	}
	return c, c.sendToAllGroups("before")
}

// sendToAllGroups sends a message of the topic "kept" to each group.
func (c *cluster) sendToAllGroups(prefix string) (bodies []string) {
	c.t.Helper()
	for _, group := range threeGroups {
		bodies = append(bodies, prefix+" "+group)
		testrun.Eventually(c.t, group+" accepts a message", func() bool {
			p := sdkProducer(c.t, c.clients())
			defer p.Close()
			_, err := p.SendTo(c.t.Context(), client.Queue{Broker: group}, &client.Message{Topic: "kept", Body: []byte(prefix + " " + group)})
			return err == nil
		})
	}
	return bodies
}

func (c *cluster) wantKept(bodies []string) {
	c.t.Helper()
	var got inbox
	consumer := sdkConsumer(c.t, c.clients(), "readers", all("kept", got.handle))
	defer consumer.Close()
	testrun.Eventually(c.t, "all messages are delivered", func() bool {
		counts := got.got()
		return !slices.ContainsFunc(bodies, func(body string) bool { return counts[body] == 0 })
	})
}

var adviceToDelete = regexp.MustCompile(`.*(remove the director|remove its data|empty data director).*`)

func (c *cluster) wantNoAdviceToDelete() {
	c.t.Helper()
	for _, s := range c.servers {
		if line := adviceToDelete.FindString(s.log.String()); line != "" {
			c.t.Errorf("%s advises to delete data: %s", s.nameServer, line)
		}
	}
}

// Servers that were joined by IP address start at other addresses: first one of them, then all, then each at that of its neighbour.
func TestServersChangeTheirAddresses(t *testing.T) { virtual.Test(t, testServersChangeTheirAddresses) }

func testServersChangeTheirAddresses(t *testing.T) {
	c, bodies := filledCluster(t)
	// restart starts servers with their data and with the addresses in to.
	restart := func(to []*server, which ...int) {
		t.Helper()
		var join []string
		for _, s := range to {
			join = append(join, s.nameServer)
		}
		moved := &cluster{t: t}
		for _, i := range which {
			c.servers[i].kill()
			moved.servers = append(moved.servers, prepare(t, setup{command: "server", data: c.servers[i].data, nameServer: to[i].nameServer, broker: to[i].broker, join: join}))
		}
		for at, i := range which {
			c.servers[i] = moved.servers[at]
		}
		moved.startAll()
		c.waitComplete()
		testrun.Eventually(t, "cluster describe shows the new addresses only", func() bool {
			r := run(t, "", "cluster", "describe", "-n", c.clients().nameServer)
			return r.code == 0 && !strings.Contains(r.out, "does not respond")
		})
		c.wantNoAdviceToDelete()
	}
	free := func() *server { return &server{nameServer: address(freePort(t)), broker: address(freePort(t))} }

	restart([]*server{c.servers[0], c.servers[1], free()}, 2)
	bodies = append(bodies, c.sendToAllGroups("one has moved")...)
	restart([]*server{free(), free(), free()}, 0, 1, 2)
	bodies = append(bodies, c.sendToAllGroups("all have moved")...)
	restart([]*server{c.servers[1], c.servers[2], c.servers[0]}, 0, 1, 2)
	c.wantKept(append(bodies, c.sendToAllGroups("they have changed places")...))
}

// The only server that is left is recovered, and starts at another address.
func TestRecoveredServerChangesItsAddress(t *testing.T) {
	virtual.Test(t, testRecoveredServerChangesItsAddress)
}

func testRecoveredServerChangesItsAddress(t *testing.T) {
	c, bodies := filledCluster(t)
	for _, s := range c.servers {
		s.kill()
	}
	data := c.servers[0].data
	if r := run(t, "", "cluster", "recover", "--yes", "--data", data); r.code != 0 {
		t.Fatal(r.err)
	}
	c.servers = []*server{start(t, setup{command: "server", data: data})}
	c.wantKept(append(bodies, c.sendToAllGroups("after")...))
	c.wantNoAdviceToDelete()
}

// All that is left of a cluster is the data directory of one server, without its controller. It starts together with two empty servers.
func TestEmptyServersDoNotBecomeMasters(t *testing.T) {
	t.Parallel()
	old, bodies := filledCluster(t)
	for _, s := range old.servers {
		s.kill()
	}
	data := old.servers[0].data
	if err := os.RemoveAll(filepath.Join(data, "controller")); err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 3, setup{})
	var join []string
	for _, s := range c.servers {
		join = append(join, s.nameServer)
	}
	c.servers[0] = prepare(t, setup{command: "server", data: data, nameServer: join[0], join: join})
	// Reading a pipe blocks. So it does not get beyond opening its second store, as if that was large.
	slow := filepath.Join(data, "store-broker-b", "brokerIdentity")
	if err := errors.Join(os.Rename(slow, slow+".real"), syscall.Mkfifo(slow, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, s := range c.servers {
		if err := s.start(); err != nil {
			t.Fatal(err)
		}
	}
	testrun.Eventually(t, "the controllers wait for the server with messages", func() bool {
		return slices.ContainsFunc(c.servers, func(s *server) bool {
			return strings.Contains(s.log.String(), "group broker-c: a server has messages of this group")
		})
	})
	for _, group := range threeGroups[1:] {
		if g, _ := c.groupState(c.servers[1], group); g.MasterEpoch != 0 {
			t.Fatalf("%s has got an empty master: %+v", group, g)
		}
	}
	c.servers[0].kill()
	if err := os.Rename(slow+".real", slow); err != nil {
		t.Fatal(err)
	}
	c.servers[0].startReady()
	c.waitComplete()
	c.wantKept(append(bodies, c.sendToAllGroups("after")...))
	c.wantNoAdviceToDelete()
}

// All servers have lost their controllers. Nobody is elected until an operator chooses, and then the others follow with their data.
func TestOperatorChoosesAmongServersWithMessages(t *testing.T) {
	virtual.Test(t, testOperatorChoosesAmongServersWithMessages)
}

func testOperatorChoosesAmongServersWithMessages(t *testing.T) {
	c, bodies := filledCluster(t)
	for _, s := range c.servers {
		s.kill()
	}
	for _, s := range c.servers {
		if err := os.RemoveAll(filepath.Join(s.data, "controller")); err != nil {
			t.Fatal(err)
		}
	}
	c.startAll()
	for _, group := range threeGroups {
		testrun.Eventually(t, "the controllers ask for a choice in "+group, func() bool {
			return slices.ContainsFunc(c.servers, func(s *server) bool {
				return strings.Contains(s.log.String(), "group "+group+": brokers [1 2 3] have messages")
			})
		})
		if r := run(t, "", "cluster", "elect", group, "--id", "2", "-n", c.clients().nameServer); r.code != 0 {
			t.Fatal(r.err)
		}
	}
	c.waitComplete()
	c.wantKept(append(bodies, c.sendToAllGroups("after")...))
	c.wantNoAdviceToDelete()
}

// With placement, each server has other groups. Each starts at the address of its neighbour.
func TestPlacedServersChangePlaces(t *testing.T) { virtual.Test(t, testPlacedServersChangePlaces) }

func testPlacedServersChangePlaces(t *testing.T) {
	c := newCluster(t, 3, setup{})
	complete := func() bool {
		_, inSync := c.masters(c.servers[0], threeGroups...)
		return inSync == 6 && run(t, "", "cluster", "describe", "-n", c.clients().nameServer).code == 0
	}
	for _, s := range c.servers {
		s.args = append(s.args, "--replicas", "2")
	}
	each := func(do func(*server) error) {
		for _, s := range c.servers {
			if err := do(s); err != nil {
				t.Fatal(err)
			}
		}
	}
	each(func(s *server) error { return s.start() })
	testrun.Eventually(t, "each group has two brokers in sync", complete)
	if r := run(t, "", "topic", "create", "kept", "-q", "1", "-n", c.clients().nameServer); r.code != 0 {
		t.Fatal(r.err)
	}
	bodies := c.sendToAllGroups("before")
	each(func(s *server) error { s.kill(); return nil })
	old := slices.Clone(c.servers)
	for i, s := range old {
		next := old[(i+1)%len(old)]
		c.servers[i] = prepare(t, setup{command: "server", data: s.data, nameServer: next.nameServer, broker: next.broker, join: strings.Split((&cluster{servers: old}).clients().nameServer, ";")})
	}
	each(func(s *server) error { return s.start() })
	testrun.Eventually(t, "each group has two brokers in sync again", complete)
	c.wantKept(append(bodies, c.sendToAllGroups("after")...))
	c.wantNoAdviceToDelete()
}
