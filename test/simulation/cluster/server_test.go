// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// dataDir is the data directory on each simulated disk.
var dataDir = filepath.Join(os.TempDir(), "simulated")

// server is a machine that runs node.Run. One goroutine at a time may start and stop it: see world.faulting.
type server struct {
	*virtual.Machine
	w      *world
	name   string   // that it advertises; "": its IP address
	rack   string   // --rack
	join   []string // --join
	source []string // --mirror
	// mayExit is set while the process has a reason to end by itself. Otherwise that is a failure.
	mayExit  atomic.Bool
	impaired atomic.Bool      // such a reason, see world.impair
	budgets  []*budget.Budget // of all of its processes

	// Of the last process.
	started    atomic.Value // is the time of its start, as clock formats it
	compresses atomic.Bool  // is true if it compresses its files at once
	cancel     func()
	exited     chan struct{}
	sockets    atomic.Pointer[virtual.Process] // Machine.Process for the goroutines of clients; only set with http-consumers
}

// addServer returns a further machine with an empty disk. Its process is not started.
func (w *world) addServer() *server {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.machines++
	s := &server{w: w, Machine: w.network.NewMachine(fmt.Sprint("127.77.0.", w.machines))}
	if racked(w.shape) {
		s.rack = fmt.Sprint("rack-", (w.machines-1)%w.shape.racks+1)
	}
	if w.usesNames() {
		s.name = fmt.Sprintf("server-%d.invalid", w.machines)
		w.network.SetName(s.name, s.Host)
	}
	w.members = append(w.members, s)
	return s
}

// usesNames reports whether the servers advertise host names.
func (p *plan) usesNames() bool { return p.has("late-names") || p.has("swapped-addresses") }

// dropServer kills a server for good.
func (w *world) dropServer(s *server) {
	s.kill()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.members = slices.DeleteFunc(w.members, func(other *server) bool { return other == s })
}

func (w *world) servers() []*server {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.members)
}

// nameServers returns IP addresses, because the Go client would ask the real DNS for the names of name servers.
func (w *world) nameServers() []string { return withPort(w.servers(), ":9876") }

// withPort returns the IP address of each server, followed by a port.
func withPort(servers []*server, port string) (addrs []string) {
	for _, s := range servers {
		addrs = append(addrs, s.Host+port)
	}
	return addrs
}

func (s *server) String() string { return cmp.Or(s.name, s.Host) }
func (s *server) addr() string   { return s.String() + ":9876" }

// load returns the settings of a broker and a name server, with the layers that 'goddard server' uses.
func (s *server) load(env environ.Env, own []config.KV) (node.Config, error) {
	c := node.Defaults(true, true)
	c.Env, c.Broker.Identity.Name = env, "broker-a"
	file, flags := config.Layer{Source: config.FromDefault, Only: c.Broker}, config.Layer{Source: config.FromFlag, Only: c.Broker}
	if text, err := backup.ReadSettings(env.FS(), dataDir); err == nil {
		restored, err := config.ParseProperties(text)
		if err != nil {
			return c, err
		}
		for _, p := range restored {
			file.Add(backup.SettingsFile, p.Key, p.Value)
		}
	}
	for key, value := range s.settings() {
		file.Add("file", key, value)
	}
	for _, kv := range append([]config.KV{{Key: "bindAddress", Value: s.Host}, {Key: "brokerIP1", Value: s.String()}}, own...) {
		flags.Add("flag", kv.Key, kv.Value)
	}
	if _, err := config.Load(c.Targets(), c.Layout(dataDir), file, flags); err != nil {
		return c, err
	}
	c.ControllerDir = controllerDir
	kept, err := c.Kept()
	if err == nil {
		_, err = config.Load(c.Targets(), append(kept, flags)...)
	}
	c.NameServer.Listen.Bind = s.Host
	for _, f := range s.w.features {
		if f.configure != nil {
			f.configure(s, &c)
		}
	}
	if configure := s.w.scripted.Load(); configure != nil {
		(*configure)(s, &c)
	}
	return c, err
}

// configureNextStarts sets the function that changes the configuration of each server that starts from now on. A scenario
// must not add a feature for this purpose, because running clients read the list of features.
func (w *world) configureNextStarts(configure func(*server, *node.Config)) {
	w.scripted.Store(&configure)
}

// start starts the process, and does not wait until it serves.
func (s *server) start() {
	w := s.w
	env := s.Start()
	ctx, cancel := context.WithCancel(context.Background())
	process, exited := s.Process, make(chan struct{})
	s.cancel, s.exited = cancel, exited
	s.Disk.SetCapacity(w.diskBytes)
	s.resetDiskDelay()
	s.started.Store(clock(time.Now()))
	c, err := s.load(env, nil)
	c.Memory = s.newBudget()
	c.Rack = s.rack
	c.LoadFurther = func(own []config.KV) (node.Config, error) { return s.load(env, own) }
	c.ListenerFile = filepath.Join(dataDir, "listeners", "server.json")
	c.EventsFile = filepath.Join(dataDir, "events", "server.json")
	c.ActivityDir = filepath.Join(dataDir, "activity", "server")
	c.MetadataDir, c.Logger = filepath.Join(dataDir, "metadata"), w.history.logger(s.Process)
	if len(s.join) > 0 {
		c.Cluster = &node.ClusterConfig{Join: slices.Clone(s.join), Dir: controllerDir, Replicas: w.shape.replicas}
		if s.source != nil {
			c.Cluster.Replicas = 0
		} else if !w.restored {
			c.Cluster.Groups = w.shape.groups
		}
	}
	w.logf("%s starts", s)
	go func() {
		defer close(exited)
		defer w.model.note(&w.model.exits)
		if err == nil {
			err = node.Run(ctx, c)
		}
		switch {
		case ctx.Err() != nil || process.Dead():
		case s.mayExit.Load() || s.impaired.Load():
			w.logf("%s has exited: %v", s, err)
		default:
			w.failf("%s has exited: %v", s, err)
		}
	}()
}

var controllerDir = filepath.Join(dataDir, "controller")

func (s *server) runs() bool {
	select {
	case <-s.exited:
		return false
	default:
		return true
	}
}

// stop is SIGTERM. It returns when the process has ended.
func (s *server) stop() {
	s.w.logf("%s is stopped", s)
	s.cancel()
	select {
	case <-s.exited:
	case <-time.After(patience):
		s.w.failf("%s does not stop", s)
	}
	s.end()
}

// kill is SIGKILL.
func (s *server) kill() {
	s.w.logf("%s is killed", s)
	s.end()
}

// end takes network and disk from the process. Its goroutines end later, without any effect.
func (s *server) end() {
	if s.Process != nil {
		s.w.model.note(&s.w.model.exits)
		s.Kill()
		s.cancel()
	}
}

// healthy returns an error unless all servers run, and all replicas are in their places and in sync.
func (w *world) healthy() error {
	masters, err := w.admin().Masters(w.ctx, everywhere)
	if err != nil || len(w.servers()) == 1 && len(masters) == w.shape.groups {
		return err
	}
	p, err := clusteradmin.Placement(w.ctx, w.admin())
	if err != nil {
		return err
	}
	for _, s := range w.servers() {
		if placed := p.Server(s.addr()); placed == nil || !placed.Responds {
			return fmt.Errorf("%s does not respond", s)
		}
	}
	for _, g := range p.Groups {
		inSync := slices.DeleteFunc(slices.Clone(g.Replicas), func(r protocol.PlacedReplica) bool { return !r.Runs || !r.InSync })
		if g.Master() == nil || g.Moving() || len(inSync) < cmp.Or(int(p.Replicas), len(w.servers())) || !slices.Contains(masters, clusteradmin.MasterOf(&g)) {
			return fmt.Errorf("group %+v; the routes have the masters %v", g, masters)
		}
	}
	return nil
}

// awaitHealth waits until the cluster has been healthy for some seconds: controllers notice a failure only after a moment.
func (w *world) awaitHealth() {
	w.eventually("the cluster becomes healthy", func() error {
		if err := w.healthy(); err != nil {
			return err
		}
		w.sleep(2 * time.Second)
		return w.healthy()
	})
}
