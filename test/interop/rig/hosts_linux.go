// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rig

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// Hosts is a cluster whose servers have a network of their own each, as on different machines. Server i has the address 10.77.0.(2+i), and
// the clients have 10.77.0.99.
type Hosts struct {
	*Cluster
	networks []*exec.Cmd // processes that keep the networks
	data     []string
}

const (
	inOwnNetwork = "INTEROP_OWN_NETWORK"
	servers      = "10.77.0.0/26"
	clients      = "10.77.0.99/24"
	nobody       = "02:00:00:00:00:01" // a hardware address that no interface has
)

// OwnNetwork runs the calling test in another process with a network of its own, and returns false. In that process, it returns true.
func OwnNetwork(t *testing.T) bool {
	t.Helper()
	if os.Getenv(inOwnNetwork) != "" {
		return true
	}
	cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=0")
	cmd.Env = append(os.Environ(), inOwnNetwork+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGTERM}
	if uid := os.Getuid(); uid != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: uid, Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	if err := cmd.Run(); err != nil {
		t.Fatalf("test in a network of its own: %v", err)
	}
	return false
}

// StartHosts starts n servers with a controller and the broker groups in Groups, and stops them when the test ends. The test must run in its own network. The data of the
// servers is kept if the test fails.
func StartHosts(t *testing.T, n int, set ...string) *Hosts {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "goddard-hosts")
	if err != nil {
		t.Fatal(err)
	}
	h := &Hosts{Cluster: &Cluster{}}
	t.Cleanup(func() {
		if !t.Failed() {
			_ = os.RemoveAll(dir)
			return
		}
		for i, p := range h.brokers {
			_ = os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".log")), p.log.Bytes(), 0o600)
		}
		t.Log("data and logs of the servers are in ", dir)
	})
	ip(t, "link set lo up")
	ip(t, "link add switch type bridge forward_delay 0")
	ip(t, "link set switch up")
	ip(t, "addr add "+clients+" dev switch")
	var names []string
	for i := range n {
		names = append(names, host(i)+":9876")
	}
	h.ns, h.controllers = strings.Join(names, ";"), names
	for i, name := range names {
		network := exec.Command("sleep", "infinity")
		network.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
		if err := network.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = network.Process.Kill()
			_ = network.Wait()
		})
		h.networks = append(h.networks, network)
		ip(t, fmt.Sprintf("link add port%d type veth peer name e0 netns %d", i, network.Process.Pid))
		ip(t, fmt.Sprintf("link set port%d master switch up", i))
		h.ip(t, i, "link set lo up")
		h.ip(t, i, "link set e0 up")
		h.ip(t, i, "addr add "+host(i)+"/24 dev e0")
		data := filepath.Join(dir, fmt.Sprint(i))
		h.data = append(h.data, data)
		p := server(bin, data, names, name, host(i)+":10911", withMajority(n, set))
		p.args = append(h.inside(i), append(p.args, "--auth=off", "--groups", fmt.Sprint(len(Groups)), "--grpc-listen", h.GRPC(i))...)
		var brokers []string
		for _, group := range Groups {
			brokers = append(brokers, h.Broker(i, group))
		}
		h.add(p, brokers...)
	}
	startAll(t, h.brokers)
	if err := registered(names[0]); err != nil {
		t.Fatal(err)
	}
	return h
}

func host(i int) string { return fmt.Sprint("10.77.0.", 2+i) }

// inside returns the beginning of a command that runs in the network of a server.
func (h *Hosts) inside(i int) []string {
	return []string{"nsenter", "-t", fmt.Sprint(h.networks[i].Process.Pid), "-n"}
}

func (h *Hosts) ip(t *testing.T, i int, args string) {
	t.Helper()
	run(t, append(h.inside(i), append([]string{"ip"}, strings.Fields(args)...)...))
}

func ip(t *testing.T, args string) {
	t.Helper()
	run(t, append([]string{"ip"}, strings.Fields(args)...))
}

func run(t *testing.T, args []string) {
	t.Helper()
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", strings.Join(args, " "), err, out)
	}
}

// A Cut is a way in which a server can lose the network.
type Cut int

// The ways in which a server can lose the network.
const (
	FromAll     Cut = iota // nobody reaches it, and it reaches nobody
	FromServers            // it cannot answer the other servers, but clients
	ToServer               // it can send to the other servers, but receives nothing from them
	ToClients              // it receives the requests of clients, and its responses are lost
)

// Cut disconnects a server until Reconnect is called with the same arguments.
func (h *Hosts) Cut(t *testing.T, i int, cut Cut) { h.connect(t, i, cut, "down", "add") }

// Reconnect ends a cut.
func (h *Hosts) Reconnect(t *testing.T, i int, cut Cut) { h.connect(t, i, cut, "up", "del") }

func (h *Hosts) connect(t *testing.T, i int, cut Cut, link, route string) {
	t.Helper()
	switch cut {
	case FromAll:
		ip(t, fmt.Sprintf("link set port%d %s", i, link))
	case FromServers:
		h.ip(t, i, "route "+route+" blackhole "+servers)
	case ToClients: // a route that refuses the packets would also make the kernel drop those from the clients
		h.ip(t, i, "neigh "+map[string]string{"add": "replace", "del": "del"}[route]+" "+strings.TrimSuffix(clients, "/24")+" lladdr "+nobody+" dev e0")
	case ToServer:
		for other := range h.networks {
			if other != i {
				h.ip(t, other, "route "+route+" blackhole "+host(i)+"/32")
			}
		}
	}
}

// Freeze stops a server like a virtual machine that is paused, until Continue is called.
func (h *Hosts) Freeze(i int) { h.brokers[i].signal(syscall.SIGSTOP) }

// Continue lets a frozen server run again.
func (h *Hosts) Continue(i int) { h.brokers[i].signal(syscall.SIGCONT) }

// Stop ends a server with SIGTERM.
func (h *Hosts) Stop(i int) { _ = h.brokers[i].end(syscall.SIGTERM) }

// RemoveData removes the data of a killed server, as if it had a new disk.
func (h *Hosts) RemoveData(t *testing.T, i int) {
	t.Helper()
	if err := os.RemoveAll(h.data[i]); err != nil {
		t.Fatal(err)
	}
}

// Groups are the broker groups of Hosts. Each server has a broker of both.
var Groups = []string{"broker-a", "broker-b"}

// Store returns the store directory of a broker.
func (h *Hosts) Store(i int, group string) string {
	if group == Groups[0] {
		return filepath.Join(h.data[i], "store")
	}
	return filepath.Join(h.data[i], "store-"+group)
}

// GRPC returns the address of the gRPC endpoint of a server.
func (h *Hosts) GRPC(i int) string { return host(i) + ":8081" }

// Broker returns the address of a broker.
func (h *Hosts) Broker(i int, group string) string {
	return fmt.Sprintf("%s:%d", host(i), 10911+10*slices.Index(Groups, group))
}
