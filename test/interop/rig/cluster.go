// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rig

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// Cluster is a name server with several brokers of the built Goddard binary, or several servers that elect the masters.
type Cluster struct {
	ns          string // one or several, separated by ;
	brokers     []*process
	numbers     map[string]int // by address of a broker
	controllers []string

	KeyFile string // has the cluster key, and is "" if there is none
}

// number returns the number of the process that has a broker, or -1.
func (c *Cluster) number(broker string) int {
	if i, ok := c.numbers[broker]; ok {
		return i
	}
	further := regexp.MustCompile(` at ` + regexp.QuoteMeta(broker) + `\b`) // servers print the brokers of further groups
	return slices.IndexFunc(c.brokers, func(p *process) bool { return further.Match(p.log.Bytes()) })
}

// StartCluster starts a name server and a broker for each list of settings, and stops them when the test ends.
func StartCluster(t *testing.T, brokers ...[]string) *Cluster {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	c := &Cluster{ns: FreeAddr(t)}
	all := []*process{{args: []string{bin, "nameserver", "--data", filepath.Join(dir, "ns"), "--nameserver-listen", c.ns, "--http-listen", "127.0.0.1:0"}}}
	for i, set := range brokers {
		addr := freeBrokerAddr(t, 1)
		p := &process{args: []string{bin, "broker", "-n", c.ns, "--data", filepath.Join(dir, fmt.Sprint("broker", i)), "--broker-listen", addr, "--http-listen", "127.0.0.1:0"}}
		for _, kv := range set {
			p.args = append(p.args, "--set", kv)
		}
		c.add(p, addr)
	}
	startAll(t, append(all, c.brokers...))
	if err := registered(c.ns); err != nil {
		t.Fatal(err)
	}
	return c
}

// StartServers starts n servers with a controller and a number of broker groups, and stops them when the test ends. Their first brokers are
// numbered like them.
func StartServers(t *testing.T, n, groups int, set ...string) *Cluster {
	t.Helper()
	c := newServers(t, n, groups, set)
	startAll(t, c.brokers)
	if err := registered(c.controllers[0]); err != nil {
		t.Fatal(err)
	}
	return c
}

// newServers returns the cluster of StartServers before its start.
func newServers(t *testing.T, n, groups int, set []string) *Cluster {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for range n {
		names = append(names, FreeAddr(t))
	}
	c := &Cluster{ns: strings.Join(names, ";"), controllers: names}
	for _, name := range names {
		addr := freeBrokerAddr(t, groups)
		p := server(bin, t.TempDir(), names, name, addr, withMajority(n, set))
		p.args = append(p.args, "--groups", fmt.Sprint(groups))
		c.add(p, addr)
	}
	return c
}

// StartGroups starts three controllers, and a server of their cluster for each list of settings. The controllers can elect masters even if
// all these servers are killed. All processes are stopped when the test ends.
func StartGroups(t *testing.T, sets ...[]string) *Cluster {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	c := &Cluster{}
	for range 3 {
		c.controllers = append(c.controllers, FreeAddr(t))
	}
	var names []string
	for range sets {
		names = append(names, FreeAddr(t))
	}
	c.ns = strings.Join(names, ";")
	var all []*process
	for _, addr := range c.controllers {
		all = append(all, &process{args: []string{bin, "controller", "--data", t.TempDir(), "--join", strings.Join(c.controllers, ","),
			"--controller-listen", addr, "--http-listen", "127.0.0.1:0"}})
	}
	for i, set := range sets {
		addr := freeBrokerAddr(t, defaultGroups)
		c.add(server(bin, t.TempDir(), c.controllers, names[i], addr, set), addr)
	}
	startAll(t, append(all, c.brokers...))
	if err := registered(names[0]); err != nil {
		t.Fatal(err)
	}
	return c
}

// withMajority returns the settings for a cluster of n servers. If the environment variable INTEROP_MAJORITY is not
// empty, the sends in a cluster of three wait only for two replicas.
func withMajority(n int, set []string) []string {
	if n != 3 || os.Getenv("INTEROP_MAJORITY") == "" {
		return set
	}
	return append([]string{"allAckInSyncStateSet=false", "inSyncReplicas=2"}, set...)
}

// server returns the process of one server of a cluster.
func server(bin, data string, join []string, name, broker string, set []string) *process {
	p := &process{args: []string{bin, "server", "--data", data, "--join", strings.Join(join, ","),
		"--nameserver-listen", name, "--broker-listen", broker, "--http-listen", "127.0.0.1:0", "--grpc-listen", "127.0.0.1:0"}}
	// The tests examine what clients do when a master is gone, so a stopping master does not wait for their next route.
	p.args = append(p.args, "--set", "shutdownWaitTimeSeconds=0")
	for _, kv := range set {
		p.args = append(p.args, "--set", kv)
	}
	return p
}

// add adds a process with the addresses of its brokers.
func (c *Cluster) add(p *process, brokers ...string) {
	if c.numbers == nil {
		c.numbers = map[string]int{}
	}
	for _, addr := range brokers {
		c.numbers[addr] = len(c.brokers)
	}
	c.brokers = append(c.brokers, p)
}

func startAll(t *testing.T, processes []*process) {
	t.Helper()
	for _, p := range processes {
		t.Cleanup(func() {
			p.kill()
			if t.Failed() {
				t.Logf("%s:\n%s", strings.Join(p.args, " "), Tail(p.log.Bytes(), 6000))
			}
		})
	}
	if err := start(processes...); err != nil {
		t.Fatal(err)
	}
}

// Master returns the number of the first server that has a master, or -1.
func (c *Cluster) Master(t *testing.T) int {
	t.Helper()
	return slices.IndexFunc(c.Masters(t), func(n int) bool { return n > 0 })
}

// Masters returns for each server how many of its brokers the name servers know as masters.
func (c *Cluster) Masters(t *testing.T) []int {
	t.Helper()
	masters := make([]int, len(c.brokers))
	for _, ns := range strings.Split(c.ns, ";") {
		_, body, err := Call(t.Context(), ns, 106, nil, nil)
		if err != nil {
			continue // it may be killed
		}
		for _, m := range masterAddr.FindAllSubmatch(body, -1) {
			if i := c.number(string(m[1])); i >= 0 {
				masters[i]++
			}
		}
		break
	}
	return masters
}

// masterAddr is brokerAddr for the broker with the id 0.
var masterAddr = regexp.MustCompile(`\{"?0"?:"([^"]+:\d+)"`)

// InSync returns the numbers of the master of a group, or -1, and of the brokers that have all its acknowledged messages. Both are empty if
// no controller answers.
func (c *Cluster) InSync(t *testing.T, group string) (master int, inSync []int) {
	t.Helper()
	for _, addr := range c.controllers {
		_, body, err := Call(t.Context(), addr, 1006, nil, fmt.Appendf(nil, "[%q]", group))
		var state struct {
			ReplicasInfoTable map[string]struct {
				MasterAddress  string
				InSyncReplicas []struct{ BrokerAddress string }
			}
		}
		if err != nil || json.Unmarshal(body, &state) != nil || len(state.ReplicasInfoTable) == 0 {
			continue
		}
		for _, r := range state.ReplicasInfoTable[group].InSyncReplicas {
			if i := c.number(r.BrokerAddress); i >= 0 {
				inSync = append(inSync, i)
			}
		}
		return c.number(state.ReplicasInfoTable[group].MasterAddress), inSync
	}
	return -1, nil
}

// NameServer returns the address of the name server.
func (c *Cluster) NameServer() string { return c.ns }

// Kill kills brokers, which are numbered from 0.
func (c *Cluster) Kill(brokers ...int) {
	for _, i := range brokers {
		c.brokers[i].kill()
	}
}

// Stop stops brokers with SIGTERM and waits until they have exited.
func (c *Cluster) Stop(t *testing.T, brokers ...int) {
	t.Helper()
	for _, i := range brokers {
		if err := c.brokers[i].end(syscall.SIGTERM); err != nil {
			t.Errorf("stop broker %d: %v", i, err)
		}
	}
}

// Start starts brokers again with their data. It does not wait until they serve, because they may need servers that are down.
func (c *Cluster) Start(t *testing.T, brokers ...int) {
	t.Helper()
	for _, i := range brokers {
		if err := c.brokers[i].start(); err != nil {
			t.Fatal(err)
		}
	}
}

// Brokers returns the addresses of the brokers that the first name server has, or nothing if it does not answer.
func (c *Cluster) Brokers(t *testing.T) (addrs []string) {
	t.Helper()
	first, _, _ := strings.Cut(c.ns, ";")
	_, body, err := Call(t.Context(), first, 106, nil, nil)
	if err != nil {
		return nil
	}
	for _, addr := range brokerAddr.FindAllSubmatch(body, -1) {
		addrs = append(addrs, string(addr[1]))
	}
	return addrs
}

// brokerAddr matches an address in the response to GET_BROKER_CLUSTER_INFO, whose JSON has numbers as keys.
var brokerAddr = regexp.MustCompile(`"?\d+"?:"([^"]+:\d+)"`)
