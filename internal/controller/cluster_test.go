// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller_test

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/testcluster/testenv"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const patience = 60 * time.Second // for a condition, on a busy machine

// server is a controller with its own port. stop ends it like a killed process, but for its files.
type server struct {
	addr, dir string
	metrics   *prometheus.Registry
	stop      func()
}

func logger(name string) *slog.Logger {
	if !testing.Verbose() {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})).With("server", name)
}

func startServer(t *testing.T, dir string, l net.Listener, join []string, change ...func(*controller.Config)) *server {
	t.Helper()
	addr, registry := l.Addr().String(), prometheus.NewRegistry()
	cfg := controller.Config{Dir: dir, Join: join, Addr: addr, Cluster: "C", Group: "broker-a", Logger: logger(addr), Metrics: registry}
	cfg.FS, cfg.Key = testenv.Of(t).Disk, testenv.Key(t)
	for _, f := range change {
		f(&cfg)
	}
	c, err := controller.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	s := controller.NewServer(c)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := s.Serve(l); err != nil {
			t.Error(err)
		}
	})
	running.Go(func() {
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	stop := sync.OnceFunc(func() {
		done, end := context.WithCancel(context.Background())
		end()
		_ = s.Shutdown(done)
		cancel()
		running.Wait()
	})
	t.Cleanup(stop)
	return &server{addr: addr, dir: dir, metrics: registry, stop: stop}
}

// startCluster starts n controllers with empty directories at the same time.
func startCluster(t *testing.T, n int, change ...func(*controller.Config)) []*server {
	t.Helper()
	var listeners []net.Listener
	var join []string
	for range n {
		l := testport.Listen(t)
		listeners = append(listeners, l)
		join = append(join, l.Addr().String())
	}
	var servers []*server
	for i, l := range listeners {
		servers = append(servers, startServer(t, filepath.Join(t.TempDir(), strconv.Itoa(i)), l, join, change...))
	}
	return servers
}

// Servers that the others do not have in their lists start at the same time, such as brokers next to three controllers. They join, and do
// not create a cluster of their own.
func TestUnlistedServersCreateNoCluster(t *testing.T) {
	virtual.Test(t, testUnlistedServersCreateNoCluster)
}

func testUnlistedServersCreateNoCluster(t *testing.T) {
	var listeners []net.Listener
	var join []string
	for i := range 8 {
		l := testport.Listen(t)
		listeners = append(listeners, l)
		if i >= 5 {
			join = append(join, l.Addr().String())
		}
	}
	var servers []*server
	for i, l := range listeners {
		servers = append(servers, startServer(t, filepath.Join(t.TempDir(), strconv.Itoa(i)), l, join))
	}
	c := newClient(t)
	testrun.Eventually(t, "all servers have the same leader", func() bool {
		leader := c.metadata(servers[0]).LeaderAddr
		return leader != "" && !slices.ContainsFunc(servers, func(s *server) bool { return c.metadata(s).LeaderAddr != leader })
	})
}

// With --replicas, --groups may be higher than the number of groups that every server can run.
func TestServersJoinAClusterWithManyGroups(t *testing.T) {
	virtual.Test(t, testServersJoinAClusterWithManyGroups)
}

func testServersJoinAClusterWithManyGroups(t *testing.T) {
	servers := startCluster(t, 3, func(c *controller.Config) {
		c.Replicas = 3
		c.Groups = controller.MaxGroups + 1
		c.PlacedGroups = c.Groups
	})
	c := newClient(t)
	testrun.Eventually(t, "each server has the state of the cluster, which lists all three", func() bool {
		return !slices.ContainsFunc(servers, func(s *server) bool { return strings.Count(c.metadata(s).Peers, ";") != 3 })
	})
}

// Of two controllers, only one can elect masters. When it has ended, the other one logs what to do.
func TestOnlyVoterEnds(t *testing.T) { virtual.Test(t, testOnlyVoterEnds) }

func testOnlyVoterEnds(t *testing.T) {
	var mu sync.Mutex
	var log strings.Builder
	servers := startCluster(t, 2, func(c *controller.Config) {
		c.Logger = slog.New(slog.NewTextHandler(writerFunc(func(p []byte) (int, error) {
			mu.Lock()
			defer mu.Unlock()
			return log.Write(p)
		}), nil))
	})
	c := newClient(t)
	testrun.Eventually(t, "both servers have the same leader", func() bool {
		leader := c.metadata(servers[0]).LeaderAddr
		return leader != "" && c.metadata(servers[1]).LeaderAddr == leader
	})
	leader := c.metadata(servers[0]).LeaderAddr
	servers[slices.IndexFunc(servers, func(s *server) bool { return s.addr == leader })].stop()
	testrun.Eventually(t, "the remedy is logged", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return strings.Contains(log.String(), "goddard cluster recover")
	})
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// client sends requests to controllers.
type client struct {
	t *testing.T
	*remoting.Client
}

func newClient(t *testing.T) *client {
	c := &client{t, remoting.NewClient(nil, testport.Dialer(t), remoting.DefaultConfig())}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// ask sends a request to the first controller that answers, and decodes the response.
func (c *client) ask(servers []*server, code int32, h, body, answer, answerBody any) int32 {
	c.t.Helper()
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		for _, s := range servers {
			req := &remoting.Command{Code: code}
			if h != nil {
				req.Header = header.Of(h)
			}
			if body != nil {
				req.Body = javajson.Marshal(body, javajson.Standard)
			}
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			resp, err := c.Call(ctx, s.addr, req)
			cancel()
			if err != nil || resp.Code == protocol.ControllerNotLeader {
				continue
			}
			if answer != nil {
				if err := header.Decode(resp.Fields, answer); err != nil {
					c.t.Fatal(err)
				}
			}
			if answerBody != nil && len(resp.Body) > 0 {
				if err := javajson.Unmarshal(resp.Body, answerBody); err != nil {
					c.t.Fatal(err)
				}
			}
			if resp.Code != 0 {
				c.t.Logf("%s: %d %s", protocol.CodeName(code), resp.Code, resp.Remark)
			}
			return resp.Code
		}
	}
	c.t.Fatalf("%s: no controller answered", protocol.CodeName(code))
	return 0
}

// metadata returns what a controller reports about the cluster.
func (c *client) metadata(s *server) (m protocol.ControllerMetadata) {
	c.ask([]*server{s}, protocol.ControllerGetMetadataInfo, nil, nil, &m, nil)
	return m
}

// group returns the state of the broker group.
func (c *client) group(servers []*server) protocol.GroupSyncState {
	var data protocol.SyncStateData
	c.ask(servers, protocol.ControllerGetSyncStateData, nil, []string{"broker-a"}, nil, &data)
	return data.Groups["broker-a"]
}

// broker is the part of a broker that the controllers see: its port, registration and heartbeats.
type broker struct {
	t            *testing.T
	addr         string
	id           int64
	registration int64
	stop         func()

	mu     sync.Mutex
	master int64 // as last notified
	epoch  int32

	responses, leases atomic.Int32 // to heartbeats; those that extended the lease
	handOvers         atomic.Int32 // those that asked it to resign
}

// ServeCommand receives notifications.
func (b *broker) ServeCommand(x *remoting.Exchange) {
	if x.Request.Code == protocol.NotifyBrokerRoleChanged {
		b.learn(x.Request.Fields)
	}
}

func (b *broker) learn(fields header.Fields) {
	var m protocol.MasterInfo
	if err := header.Decode(fields, &m); err != nil {
		b.t.Error(err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if m.MasterEpoch > b.epoch && m.MasterID != nil {
		b.master, b.epoch = *m.MasterID, m.MasterEpoch
	}
}

func (b *broker) known() (master int64, epoch int32) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.master, b.epoch
}

// startBroker registers a broker and sends heartbeats until stop. With id 0 it is new. start counts its processes.
func startBroker(t *testing.T, c *client, servers []*server, l net.Listener, id int64, start int, change ...func(*protocol.RegisterReplicaRequest)) *broker {
	t.Helper()
	b := &broker{t: t, addr: l.Addr().String()}
	s := remoting.NewServer(b, remoting.DefaultConfig())
	heartbeats := remoting.NewClient(nil, testport.Dialer(t), remoting.DefaultConfig())
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Serve(l) })
	b.stop = sync.OnceFunc(func() {
		cancel()
		_ = s.Close()
		_ = heartbeats.Close()
		running.Wait()
	})
	t.Cleanup(b.stop)
	q := &protocol.RegisterReplicaRequest{
		ClusterName: "C", BrokerName: "broker-a", BrokerID: id, BrokerAddr: b.addr,
		Instance: b.addr + strconv.Itoa(start), PreviousInstances: b.addr + strconv.Itoa(start-1),
	}
	for _, f := range change {
		f(q)
	}
	var r protocol.RegisterReplicaResponse
	if code := c.ask(servers, protocol.ControllerRegisterBroker, q, nil, &r, nil); code != 0 {
		t.Fatalf("register: %d", code)
	}
	b.id, b.registration = r.BrokerID, r.Registration
	for _, s := range servers {
		running.Go(func() {
			for ctx.Err() == nil {
				master, epoch := b.known()
				call, end := context.WithTimeout(ctx, time.Second)
				resp, err := heartbeats.Call(call, s.addr, &remoting.Command{Code: protocol.BrokerHeartbeat, Header: header.Of(&protocol.BrokerHeartbeatRequest{
					ClusterName: "C", BrokerName: "broker-a", BrokerAddr: b.addr, BrokerID: &b.id, Epoch: &epoch, MaxOffset: new(int64(0)),
					Registration: b.registration, IsMaster: master == b.id,
				})})
				end()
				if err == nil && resp.Code == 0 {
					b.learn(resp.Fields)
					var h protocol.ReplicaHeartbeatResponse
					if err := header.Decode(resp.Fields, &h); err != nil {
						t.Error(err)
					}
					if h.Lease {
						b.leases.Add(1)
					}
					if h.HandOver {
						b.handOvers.Add(1)
					}
					b.responses.Add(1)
				}
				select {
				case <-ctx.Done():
				case <-time.After(controller.HeartbeatInterval):
				}
			}
		})
	}
	return b
}

func TestClusterElectsAndSwitches(t *testing.T) {
	t.Parallel()
	servers := startCluster(t, 3)
	c := newClient(t)
	testrun.Eventually(t, "all controllers know the same leader and three peers", func() bool {
		first := c.metadata(servers[0])
		for _, s := range servers {
			if m := c.metadata(s); m.LeaderAddr == "" || m.LeaderAddr != first.LeaderAddr || len(m.Peers) != len(first.Peers) || m.IsLeader != (m.LeaderAddr == s.addr) {
				return false
			}
		}
		return len(first.Peers) > 2*len(servers[0].addr)
	})

	var brokers []*broker
	for range 3 {
		brokers = append(brokers, startBroker(t, c, servers, testport.Listen(t), 0, 1))
	}
	byID := func(id int64) *broker {
		return brokers[slices.IndexFunc(brokers, func(b *broker) bool { return b.id == id })]
	}
	var first int64
	testrun.Eventually(t, "the first master is elected", func() bool {
		g := c.group(servers)
		if g.MasterID == nil {
			return false
		}
		first = *g.MasterID
		return g.MasterEpoch == 1 && len(g.InSync) == 1 && g.InSync[0].BrokerID == first && len(g.NotInSync) == 2
	})
	testrun.Eventually(t, "all brokers know it", func() bool {
		return !slices.ContainsFunc(brokers, func(b *broker) bool { m, e := b.known(); return m != first || e != 1 })
	})

	testrun.Eventually(t, "the master learns the registrations of the group", func() bool {
		var known protocol.SyncStateSet
		c.ask(servers, protocol.BrokerHeartbeat, &protocol.BrokerHeartbeatRequest{BrokerName: "broker-a", BrokerID: &first, Epoch: new(int32(1)), Registration: 1, IsMaster: true}, nil, nil, &known)
		return len(known.Registrations) == 3 && known.Registrations[3] == 1
	})

	alter := func(master int64, epoch, setEpoch int32, registration int64) (int32, protocol.SyncStateSet) {
		set := protocol.SyncStateSet{Members: []int64{1, 2, 3}, Epoch: setEpoch, Registrations: map[int64]int64{1: registration, 2: registration, 3: registration}}
		var now protocol.SyncStateSet
		code := c.ask(servers, protocol.ControllerAlterSyncStateSet,
			&protocol.AlterSyncStateSetRequest{BrokerName: "broker-a", MasterID: master, MasterEpoch: epoch}, &set, nil, &now)
		return code, now
	}
	if code, now := alter(first, 1, 1, 7); code != protocol.ControllerInvalidReplicas || now.Epoch != 1 || len(now.Members) != 1 {
		t.Errorf("in-sync set with an unknown registration: code %d, set %v", code, now)
	}
	if code, now := alter(first, 1, 1, 1); code != 0 || now.Epoch != 2 || len(now.Members) != 3 {
		t.Errorf("in-sync set of all brokers: code %d, set %v", code, now)
	}
	testrun.Eventually(t, "the group needs two copies", func() bool { _, now := alter(first, 1, 1, 1); return now.TwoCopies })
	if code, now := alter(first, 1, 1, 1); code != protocol.ControllerFencedSyncStateSetEpoch || now.Epoch != 3 {
		t.Errorf("the same request again: code %d, set %v", code, now)
	}

	// The master's process ends together with the leader's.
	leader := c.metadata(servers[0]).LeaderAddr
	i := slices.IndexFunc(servers, func(s *server) bool { return s.addr == leader })
	byID(first).stop()
	servers[i].stop()
	rest := slices.Delete(slices.Clone(servers), i, i+1)
	testrun.Eventually(t, "another broker is master", func() bool {
		g := c.group(rest)
		return g.MasterID != nil && *g.MasterID != first && g.MasterEpoch == 2 && len(g.InSync) == 2
	})

	// Both return. The old master has the right to its id, and is out of the in-sync set.
	servers[i] = startServer(t, servers[i].dir, testport.ListenAt(t, leader), []string{leader})
	old := startBroker(t, c, servers, testport.ListenAt(t, byID(first).addr), first, 2)
	if old.id != first {
		t.Errorf("broker %d has id %d after its restart", first, old.id)
	}
	testrun.Eventually(t, "it knows the new master", func() bool { m, e := old.known(); return m != first && e == 2 })
	testrun.Eventually(t, "the returned controller knows the state", func() bool {
		return c.metadata(servers[i]).LeaderAddr != ""
	})

	// The new master resigns because it stops. The next one does not wait for it.
	master, _ := old.known()
	var info protocol.MasterInfo
	if code := c.ask(servers, protocol.ControllerElectMaster, &protocol.ElectMasterRequest{BrokerName: "broker-a", BrokerID: master, ResignedEpoch: 2, Stops: true}, nil, &info, nil); code != 0 ||
		info.MasterID == nil || *info.MasterID == master || info.MasterEpoch != 3 {
		t.Errorf("resign: code %d, %+v", code, info)
	}
	if g := c.group(servers); slices.ContainsFunc(g.InSync, func(r protocol.ReplicaState) bool { return r.BrokerID == master }) {
		t.Errorf("broker %d is in the in-sync set after it has resigned: %+v", master, g.InSync)
	}
}

// A server that has messages becomes the first one of a cluster. Its broker needs longer to open its files than the brokers of the others.
// One of those must not become the master: all messages of the first server would be lost to consumers.
func TestFirstMasterHasTheMessages(t *testing.T) { virtual.Test(t, testFirstMasterHasTheMessages) }

func testFirstMasterHasTheMessages(t *testing.T) {
	var mu sync.Mutex
	var log strings.Builder
	logged := slog.New(slog.NewTextHandler(writerFunc(func(p []byte) (int, error) {
		mu.Lock()
		defer mu.Unlock()
		return log.Write(p)
	}), nil))
	t.Cleanup(func() { // after the servers have stopped
		if t.Failed() {
			t.Log(log.String())
		}
	})
	const first = 1000 // id of the server with messages
	others := 0
	servers := startCluster(t, 3, func(c *controller.Config) {
		c.Logger = logged
		if c.NewID = first + uint64(others); others == 0 {
			c.HasData = true
		}
		others++
	})
	c := newClient(t)
	server := func(id int64, logEnd int64) func(*protocol.RegisterReplicaRequest) {
		return func(q *protocol.RegisterReplicaRequest) { q.Server, q.LogEnd = strconv.FormatInt(id, 36), logEnd }
	}
	for i := range int64(2) {
		startBroker(t, c, servers, testport.Listen(t), 0, 1, server(first+1+i, 0))
	}
	testrun.Eventually(t, "the controllers have decided about the group", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return strings.Contains(log.String(), "has not started yet") || strings.Contains(log.String(), "master elected")
	})
	b := startBroker(t, c, servers, testport.Listen(t), 0, 1, server(first, 100))
	testrun.Eventually(t, "the broker with messages is the master", func() bool {
		g := c.group(servers)
		return g.MasterID != nil && *g.MasterID == b.id
	})
}
