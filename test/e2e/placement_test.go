// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// placedCluster is a cluster whose servers may have any of its groups.
type placedCluster struct {
	*cluster
	flags []string
}

// newPlacedCluster returns servers that are not started yet.
func newPlacedCluster(t *testing.T, n int, flags ...string) *placedCluster {
	t.Helper()
	c := &placedCluster{&cluster{t: t}, flags}
	var join []string
	for range n {
		join = append(join, address(freePort(t)))
	}
	for _, addr := range join {
		c.add(addr, join)
	}
	return c
}

// add adds a server that is not started yet.
func (c *placedCluster) add(addr string, join []string) *server {
	set := []string{"mappedFileSizeCommitLog=1048576"}
	s := prepare(c.t, setup{command: "server", nameServer: addr, broker: "127.0.0.1:0", join: join, set: set})
	s.args, s.broker = append(s.args, c.flags...), ""
	c.servers = append(c.servers, s)
	return s
}

// grow starts further servers.
func (c *placedCluster) grow(n int) []*server {
	for range n {
		c.add(address(freePort(c.t)), []string{c.servers[0].nameServer, c.servers[len(c.servers)-1].nameServer}).startReady()
	}
	c.await("the new servers have joined", func(p *protocol.Placement) bool { return len(p.Servers) == len(c.servers) })
	return c.servers[len(c.servers)-n:]
}

func (c *placedCluster) command(args ...string) []string {
	return append(args, "-n", c.clients().nameServer)
}

func (c *placedCluster) mustRun(args ...string) string {
	c.t.Helper()
	return mustRun(c.t, "", c.command(args...)...)
}

// wantRefused checks that a command fails with a text.
func (c *placedCluster) wantRefused(text string, args ...string) {
	c.t.Helper()
	if r := run(c.t, "", c.command(args...)...); r.code == 0 || !strings.Contains(r.err, text) {
		c.t.Errorf("goddard %s: exit code %d, %s%s, want %q", strings.Join(args, " "), r.code, r.out, r.err, text)
	}
}

// background starts a command.
func (c *placedCluster) background(args ...string) *process {
	c.t.Helper()
	p := newProcess(c.t, c.command(args...)...)
	if err := p.start(); err != nil {
		c.t.Fatal(err)
	}
	return p
}

// wantExit waits until a process has ended by itself, with exit code 0.
func wantExit(t *testing.T, p *process) {
	t.Helper()
	e := p.last()
	if !e.wait() {
		t.Fatalf("goddard %s does not exit", strings.Join(p.args[1:], " "))
	}
	if code := e.code; code != 0 {
		t.Fatalf("goddard %s: exit code %d", strings.Join(p.args[1:], " "), code)
	}
}

// await returns the first placement for which reached returns true.
func (c *placedCluster) await(what string, reached func(*protocol.Placement) bool) *protocol.Placement {
	c.t.Helper()
	a, err := admin.New(admin.Config{NameServers: strings.Split(c.clients().nameServer, ";"), Timeout: 5 * time.Second, Dial: testport.Dialer(c.t)})
	if err != nil {
		c.t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	var p *protocol.Placement
	done := false
	defer func() {
		if !done {
			c.t.Logf("the last placement: %+v, %v", p, err)
		}
	}()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	testrun.Eventually(c.t, what, func() bool {
		<-tick.C
		p, err = clusteradmin.Placement(c.t.Context(), a)
		return err == nil && reached(p)
	})
	done = true
	return p
}

// settled waits until there are a number of groups, each with a master and a number of brokers in sync that do not move.
func (c *placedCluster) settled(groups, replicas int) *protocol.Placement {
	c.t.Helper()
	return c.await(fmt.Sprintf("%d groups have %d brokers in sync", groups, replicas), func(p *protocol.Placement) bool {
		return len(p.Groups) == groups && !slices.ContainsFunc(p.Groups, func(g protocol.PlacedGroup) bool {
			return g.Moving() || g.Master() == nil || len(g.Replicas) != replicas ||
				slices.ContainsFunc(g.Replicas, func(r protocol.PlacedReplica) bool { return !r.InSync || !r.Runs })
		})
	})
}

func (c *placedCluster) serverAt(addr string) *server {
	return c.servers[slices.IndexFunc(c.servers, func(s *server) bool { return s.nameServer == addr })]
}

// stores returns the groups of which a server has a directory, and the bytes of their logs.
func (s *server) stores() (groups []string, logBytes int64) {
	dirs, _ := filepath.Glob(filepath.Join(s.data, "store*"))
	for _, dir := range dirs {
		// A killed master may have had messages that the next one lacks. They are kept when the store is deleted.
		if left, _ := os.ReadDir(dir); len(left) == 1 && left[0].Name() == "truncated" {
			s.t.Logf("%s has only truncated messages", dir)
			continue
		}
		group, further := strings.CutPrefix(filepath.Base(dir), "store-")
		if !further {
			group = brokerName
		}
		groups = append(groups, group)
		_ = fs.WalkDir(os.DirFS(dir), "commitlog", func(_ string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if info, err := e.Info(); err == nil && !e.IsDir() {
				logBytes += info.Size()
			}
			return nil
		})
	}
	return groups, logBytes
}

// wantStoresAsPlaced waits until each server has the directories of its groups and no others.
func (c *placedCluster) wantStoresAsPlaced(p *protocol.Placement) {
	c.t.Helper()
	for _, s := range c.servers {
		var want []string
		for _, g := range p.Groups {
			if g.On(s.nameServer) != nil {
				want = append(want, g.Name)
			}
		}
		testrun.Eventually(c.t, fmt.Sprintf("%s has the stores of %v only", s.data, want), func() bool { got, _ := s.stores(); return slices.Equal(got, want) })
	}
}

// traffic sends messages to the topic "load", and remembers the acknowledged ones by their keys.
type traffic struct {
	t        *testing.T
	producer *client.Producer

	mu     sync.Mutex
	sent   int
	groups map[string]string // that have acknowledged the messages
}

func (c *placedCluster) newTraffic() *traffic {
	c.t.Helper()
	c.mustRun("topic", "create", "load", "-q", "2", "--groups", "6")
	return &traffic{t: c.t, producer: sdkProducer(c.t, c.clients(), client.RouteRefresh(300*time.Millisecond)), groups: map[string]string{}}
}

// try sends one message and reports whether it was acknowledged.
func (l *traffic) try(ctx context.Context, size int) bool {
	l.mu.Lock()
	l.sent++
	key := fmt.Sprintf("%08d", l.sent)
	l.mu.Unlock()
	body := make([]byte, size) // random, so that it is not compressed
	_, _ = rand.Read(body)
	r, err := l.producer.Send(ctx, &client.Message{Topic: "load", Body: append([]byte(key), body...)})
	if err == nil {
		l.mu.Lock()
		l.groups[key] = r.Queue.Broker
		l.mu.Unlock()
	}
	return err == nil
}

// fill sends a number of MiB.
func (l *traffic) fill(mib int) {
	l.t.Helper()
	for range mib * 8 {
		testrun.Eventually(l.t, "a message is accepted", func() bool { return l.try(l.t.Context(), 128<<10-1000) })
	}
}

// run sends a message at intervals until stop is called.
func (l *traffic) run(interval time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(l.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(interval); ctx.Err() == nil; <-tick {
			l.try(ctx, 200)
		}
	})
	stop = func() { cancel(); running.Wait() }
	l.t.Cleanup(stop)
	return stop
}

// acknowledged returns the groups that have acknowledged messages, by key.
func (l *traffic) acknowledged() map[string]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.groups)
}

func (l *traffic) usedGroups() int {
	return len(slices.Compact(slices.Sorted(maps.Values(l.acknowledged()))))
}

// consume starts a consumer group. check waits until it has all messages that are acknowledged by then, except those of broker groups that
// were removed before it began.
func (l *traffic) consume(at *server, group string, removed ...string) (check func()) {
	var keys sync.Map
	sdkConsumer(l.t, at, group, client.CallTimeout(5*time.Second), all("load", func(_ context.Context, m *client.Received) error {
		keys.Store(string(m.Body[:8]), true)
		return nil
	}))
	return func() {
		l.t.Helper()
		missing := l.acknowledged()
		defer func() {
			if len(missing) > 0 {
				l.t.Logf("missing, with their groups: %.1000s", fmt.Sprint(missing))
			}
		}()
		testrun.Eventually(l.t, "group "+group+" has all acknowledged messages", func() bool {
			maps.DeleteFunc(missing, func(key, broker string) bool {
				_, got := keys.Load(key)
				return got || slices.Contains(removed, broker)
			})
			return len(missing) == 0
		})
	}
}

// Each of six servers stores half of the messages, in groups that span the racks, and is the master of one.
func TestSixServersWithThreeReplicas(t *testing.T) { virtual.Test(t, testSixServersWithThreeReplicas) }

func testSixServersWithThreeReplicas(t *testing.T) {
	c := newPlacedCluster(t, 6, "--replicas", "3")
	for i, s := range c.servers {
		s.args = append(s.args, "--rack", fmt.Sprint("rack", i/2))
	}
	c.startAll()
	c.settled(6, 3)
	p := c.await("each server is the master of one group", func(p *protocol.Placement) bool {
		masters := map[string]bool{}
		for _, g := range p.Groups {
			if m := g.Master(); m != nil {
				masters[m.Server] = true
			}
		}
		return len(masters) == 6
	})
	for _, g := range p.Groups {
		racks := map[string]bool{}
		for _, r := range g.Replicas {
			racks[p.Server(r.Server).Rack] = true
		}
		if len(racks) != 3 {
			t.Errorf("group %s is in the racks %v", g.Name, racks)
		}
	}
	load, mib := c.newTraffic(), testrun.Size(24, 120)
	load.fill(mib)
	if n := load.usedGroups(); n != 6 {
		t.Errorf("%d groups have received messages", n)
	}
	c.wantStoresAsPlaced(p)
	for _, s := range c.servers {
		// Each of its three logs has up to two files that are not filled.
		if _, size := s.stores(); size < int64(mib*4/10)<<20 || size > int64(mib*55/100+6)<<20 {
			t.Errorf("%s stores %d MiB of %d", s.nameServer, size>>20, mib)
		}
	}
	if out := c.mustRun("cluster", "rebalance"); out != "balanced: 6 groups on 6 servers\n" && !strings.HasPrefix(out, "balanced: 6 groups on 6 servers;") {
		t.Errorf("a rebalance has something to do:\n%s", out)
	}
	if out := c.mustRun("cluster", "placement"); !strings.Contains(out, "rack2") || strings.Count(out, "in sync") != 12 {
		t.Errorf("cluster placement prints:\n%s", out)
	}

	c.servers[0].kill()
	c.servers[1].kill()
	c.await("the rack has failed", func(p *protocol.Placement) bool { return !p.Server(c.servers[0].nameServer).Responds })
	c.wantRefused("does not respond: start it, or remove it", "cluster", "rebalance")
	load.fill(2)
	load.consume(c.clients(), "readers")()
}

// A cluster grows from three servers to six and shrinks again. Meanwhile messages are sent and consumed, and servers are killed during moves.
func TestClusterGrowsAndShrinks(t *testing.T) { virtual.Test(t, testClusterGrowsAndShrinks) }

func testClusterGrowsAndShrinks(t *testing.T) {
	c := newPlacedCluster(t, 3, "--replicas", "3")
	c.startAll()
	c.settled(3, 3)
	load := c.newTraffic()
	c.mustRun("topic", "create", "ordered", "--order")
	c.mustRun("topic", "create", "keyed")
	c.mustRun("topic", "create", "pinned", "-b", "broker-b")
	load.fill(testrun.Size(30, 150)) // at 1 MiB/s, a move takes some seconds
	checkEarly := load.consume(c.clients(), "early")
	checkEarly()
	stop := load.run(testrun.Size(20*time.Millisecond, 2*time.Millisecond))
	// killDuringMove kills a server of a group that is being copied, and starts it again.
	killDuringMove := func(victim func(g *protocol.PlacedGroup, copying *protocol.PlacedReplica) string) {
		t.Helper()
		var s *server
		c.await("a replica is being copied", func(p *protocol.Placement) bool {
			for _, g := range p.Groups {
				for _, r := range g.Replicas {
					if r.Move == protocol.MoveCopying && r.Runs && r.LogEnd > 0 && g.Master() != nil {
						s = c.serverAt(victim(&g, &r))
					}
				}
			}
			return s != nil
		})
		s.killAndRestart()
	}
	receiver := func(_ *protocol.PlacedGroup, copying *protocol.PlacedReplica) string { return copying.Server }
	master := func(g *protocol.PlacedGroup, _ *protocol.PlacedReplica) string { return g.Master().Server }

	var removed []string
	for round := range testrun.Size(1, 2) {
		c.grow(3)
		var plan struct {
			NewGroups      map[string][]string
			Moves          []struct{ Bytes int64 }
			ExpandedTopics []string
			LeftTopics     map[string]string
		}
		if err := json.Unmarshal([]byte(c.mustRun("cluster", "rebalance", "--dry-run", "--keep", "keyed", "-o", "json")), &plan); err != nil {
			t.Fatal(err)
		}
		left := map[string]string{"ordered": clusteradmin.LeftOrdered, "keyed": clusteradmin.LeftByUser, "pinned": clusteradmin.LeftPartial}
		if len(plan.NewGroups) != 3 || len(plan.Moves) != 3 || plan.Moves[0].Bytes < 8<<20 || !slices.Equal(plan.ExpandedTopics, []string{"load"}) || !maps.Equal(plan.LeftTopics, left) {
			t.Errorf("plan: %+v", plan)
		}
		c.settled(3, 3) // the dry run has changed nothing

		rebalance := c.background("cluster", "rebalance", "--rate", "1", "--keep", "keyed")
		killDuringMove(receiver)
		rebalance.kill()
		for range testrun.Size(1, 3) {
			killDuringMove(master)
		}
		c.await("all servers respond", func(p *protocol.Placement) bool {
			return !slices.ContainsFunc(p.Servers, func(s protocol.PlacedServer) bool { return !s.Responds })
		})
		wantExit(t, c.background("cluster", "rebalance", "--rate", "0")) // the controllers remember --keep
		p := c.settled(6, 3)
		c.wantStoresAsPlaced(p)
		for _, s := range c.servers {
			if groups, _ := s.stores(); len(groups) != 3 {
				t.Errorf("%s has the groups %v", s.nameServer, groups)
			}
		}
		testrun.Eventually(t, "the new groups receive messages", func() bool { return load.usedGroups() == 6+3*round })
		for topic, want := range map[string]int{"ordered": 3, "keyed": 3, "pinned": 1} {
			if out := c.mustRun("topic", "describe", topic); strings.Contains(out, p.Groups[5].Name) || want == 1 && strings.Contains(out, "broker-c") {
				t.Errorf("topic %s was expanded:\n%s", topic, out)
			}
		}

		for i := range 3 {
			leaving := c.servers[3]
			if i == 1 && round == 0 {
				leaving = c.servers[0] // one that has created the cluster
			}
			remove := c.background("cluster", "remove", leaving.nameServer, "--rate", map[bool]string{true: "1", false: "0"}[i == 0])
			if i == 0 {
				killDuringMove(func(*protocol.PlacedGroup, *protocol.PlacedReplica) string { return leaving.nameServer })
			}
			wantExit(t, remove)
			wantExit(t, leaving.process)
			if groups, _ := leaving.stores(); len(groups) > 0 {
				t.Errorf("a removed server has the stores of %v", groups)
			}
			c.servers = slices.DeleteFunc(c.servers, func(s *server) bool { return s == leaving })
			c.settled(6, 3)
		}
		c.wantRefused("too few servers for 3 replicas", "cluster", "remove", c.servers[0].nameServer)
		load.consume(c.clients(), fmt.Sprint("late", round), removed...)()

		c.wantRefused("no other group has the topics pinned", "cluster", "remove-group", "broker-b")
		c.mustRun("mqadmin", "updateOrderConf", "-m", "put", "-t", "ordered", "-v", "broker-a:8;"+p.Groups[3].Name+":8")
		var removals []*process
		for _, g := range p.Groups[3:] {
			removed = append(removed, g.Name)
			removals = append(removals, c.background("cluster", "remove-group", g.Name, "--settle", "1s"))
		}
		for _, removal := range removals {
			wantExit(t, removal)
		}
		c.settled(3, 3)
		if out := c.mustRun("mqadmin", "updateOrderConf", "-m", "get", "-t", "ordered"); !strings.Contains(out, "[broker-a:8]") {
			t.Errorf("a removed group is still listed: %s", out)
		}
		load.fill(1)
		if testrun.Long() && round == 0 { // the stores of removed groups are kept
			for _, s := range c.servers {
				for _, g := range p.Groups[3:] {
					testrun.Eventually(t, "a store is deleted", func() bool { return os.RemoveAll(filepath.Join(s.data, "store-"+g.Name)) == nil })
				}
			}
		}
	}
	stop()
	checkEarly()
}

// A server that loses its disk, or only the files of its controller, gets its groups back. Those of a server that is gone go to others.
func TestPlacedServersFail(t *testing.T) { virtual.Test(t, testPlacedServersFail) }

func testPlacedServersFail(t *testing.T) {
	c := newPlacedCluster(t, 4, "--replicas", "2")
	c.startAll()
	before := c.settled(4, 2)
	load := c.newTraffic()
	load.fill(2)
	for i, lost := range []string{"", "controller"} {
		s := c.servers[i]
		s.kill()
		if err := os.RemoveAll(filepath.Join(s.data, lost)); err != nil {
			t.Fatal(err)
		}
		c.await("the server has failed", func(p *protocol.Placement) bool { return !p.Server(s.nameServer).Responds })
		s.startReady()
		c.settled(4, 2)
		c.wantStoresAsPlaced(before)
	}
	gone := c.servers[3]
	gone.kill()
	c.servers = c.servers[:3]
	c.mustRun("cluster", "remove", gone.nameServer)
	if p := c.await("there is a leader", func(*protocol.Placement) bool { return true }); p.Server(gone.nameServer) != nil {
		t.Errorf("the removed server is still listed: %+v", p.Servers)
	}
	c.wantStoresAsPlaced(c.settled(4, 2))
	load.consume(c.clients(), "readers")()
}

// clusterState returns the state of the cluster, as this server reports it.
func (s *server) clusterState() (*clusteradmin.ClusterState, error) {
	s.t.Helper()
	a, err := admin.New(admin.Config{NameServers: []string{s.nameServer}, Dial: testport.Dialer(s.t)})
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	return clusteradmin.State(s.t.Context(), a)
}

// Two of four servers are in one rack. They get one of the three votes, so masters are elected when the rack fails.
func TestRackFails(t *testing.T) { virtual.Test(t, testRackFails) }

func testRackFails(t *testing.T) {
	c := newPlacedCluster(t, 3, "--replicas", "2")
	for i, s := range c.servers {
		s.args = append(s.args, "--rack", []string{"a", "a", "b"}[i])
	}
	c.startAll()
	c.settled(3, 2)
	load := c.newTraffic()
	load.fill(1)
	c.flags = append(c.flags, "--rack", "c")
	added := c.grow(1)[0]
	testrun.Eventually(t, "the server in the third rack votes, and one in the first no longer", func() bool {
		state, err := added.clusterState()
		return err == nil && slices.ContainsFunc(state.Servers, func(s protocol.ServerState) bool { return s.Addr == added.nameServer && s.Votes }) &&
			slices.ContainsFunc(state.Servers, func(s protocol.ServerState) bool { return !s.Votes })
	})
	c.mustRun("cluster", "rebalance") // its events follow the change of the voters
	c.settled(4, 2)
	c.servers[0].kill()
	c.servers[1].kill()
	c.servers = c.servers[2:]
	c.await("all groups have a master in another rack", func(p *protocol.Placement) bool {
		return !slices.ContainsFunc(p.Groups, func(g protocol.PlacedGroup) bool { return g.Master() == nil || p.Server(g.Master().Server).Rack == "a" })
	})
	load.fill(1)
	load.consume(c.clients(), "readers")()
}

// A cluster without --replicas keeps every group on every server, whatever its servers are started with later, until a rebalance.
func TestClusterGetsAPlacement(t *testing.T) { virtual.Test(t, testClusterGetsAPlacement) }

func testClusterGetsAPlacement(t *testing.T) {
	c := newPlacedCluster(t, 3)
	c.startAll()
	c.settled(3, 3)
	load := c.newTraffic()
	load.fill(2)
	c.flags = []string{"--replicas", "2"}
	added := c.grow(1)[0]
	if p := c.settled(3, 4); p.Replicas != 0 {
		t.Errorf("a server that has joined has changed the replicas to %d", p.Replicas)
	}
	testrun.Eventually(t, "the log says that the flag has no effect", func() bool {
		return strings.Contains(added.log.String(), "--replicas applies to a new cluster only")
	})
	c.wantRefused("every server has every group", "cluster", "rebalance")
	c.wantRefused("more than 2", "cluster", "rebalance", "--replicas", "2", "--groups", "2")
	c.mustRun("cluster", "rebalance", "--replicas", "2")
	c.wantStoresAsPlaced(c.settled(4, 2))
	for _, s := range c.servers {
		s.kill()
	}
	c.startAll()
	c.wantStoresAsPlaced(c.settled(4, 2))
	load.consume(c.clients(), "readers")()
}

// Servers with --replicas join a single one. Its group gets as many replicas as asked for, and a rebalance adds groups.
func TestSingleServerGrowsToAPlacement(t *testing.T) {
	t.Parallel()
	c := &placedCluster{cluster: &cluster{t: t}}
	c.add(address(freePort(t)), nil).startReady()
	testrun.Eventually(t, "the broker is registered", func() bool { return run(t, "", c.command("topic", "create", "first")...).code == 0 })
	load := c.newTraffic()
	load.fill(1)
	c.flags = []string{"--replicas", "2"}
	added := c.grow(2)
	p := c.settled(1, 2)
	idle := added[slices.IndexFunc(added, func(s *server) bool { return !p.Uses(s.nameServer) })]
	wantGRPCSend(t, idle, "first")
	if r := run(t, "", append([]string{"doctor"}, idle.args[2:]...)...); !strings.Contains(r.out, "running server") {
		t.Errorf("doctor does not find a server without brokers:\n%s%s", r.out, r.err)
	}
	c.mustRun("cluster", "rebalance")
	c.wantStoresAsPlaced(c.settled(3, 2))
	load.consume(c.clients(), "readers")()
	idle.stop()
	if groups, _ := idle.stores(); slices.Contains(groups, brokerName) {
		t.Fatalf("the server has the groups %v", groups)
	}
	mustRun(t, "", "verify", idle.data)
}

// wantGRPCSend waits until a server accepts a message from a gRPC client.
func wantGRPCSend(t *testing.T, s *server, topic string) {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+s.nameServer, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	ctx := metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", "sender")
	m := &pb.Message{Topic: &pb.Resource{Name: topic}, Body: []byte("m"), SystemProperties: &pb.SystemProperties{MessageId: "01", MessageType: pb.MessageType_NORMAL}}
	testrun.Eventually(t, "a message is accepted over gRPC", func() bool {
		resp, err := pb.NewMessagingServiceClient(conn).SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{m}})
		return err == nil && resp.GetStatus().GetCode() == pb.Code_OK
	})
}

// After cluster recover, the other servers join with new ids and keep their groups, also those that the recovered server does not have.
func TestPlacementOutlastsRecovery(t *testing.T) { virtual.Test(t, testPlacementOutlastsRecovery) }

func testPlacementOutlastsRecovery(t *testing.T) {
	c := newPlacedCluster(t, 3, "--replicas", "1")
	c.startAll()
	before := c.settled(3, 1)
	load := c.newTraffic()
	load.fill(1)
	for _, s := range c.servers {
		s.kill()
	}
	mustRun(t, "", "cluster", "recover", "--yes", "--data", c.servers[0].data)
	for _, s := range c.servers[1:] {
		if err := os.RemoveAll(filepath.Join(s.data, "controller")); err != nil {
			t.Fatal(err)
		}
	}
	c.startAll()
	c.settled(3, 1)
	c.wantStoresAsPlaced(before)
	load.consume(c.clients(), "after-recovery")()

	for _, s := range c.servers { // a new cluster finds the groups where their messages are
		s.kill()
		if err := os.RemoveAll(filepath.Join(s.data, "controller")); err != nil {
			t.Fatal(err)
		}
	}
	c.startAll()
	c.settled(3, 1)
	c.wantStoresAsPlaced(before)
	load.consume(c.clients(), "in-a-new-cluster")()
}
