// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

var finishUpgrade = []string{"cluster", "upgrade", "finish", "--yes"}

// needLastFormat lists commands that work during an upgrade, and whose effects the last release must understand.
var needLastFormat = []string{
	"group create billing-canary --lane-of billing --lane-percent 5",
	"group create caches -a deliver.to=all",
	"group pause billing --member laptop",
	"config set enableNamespaces=true --yes",
	"namespace limit test --topics 50",
}

// lastRelease returns the path of the program of the last release, or skips the test.
func lastRelease(t *testing.T) string {
	old := os.Getenv("E2E_RELEASE_BINARY")
	if old == "" {
		t.Skip("needs the program of the last release: run make upgrade")
	}
	return old
}

// restartAs stops a server, and starts another program on its data.
func (s *server) restartAs(program string) {
	s.t.Helper()
	s.stop()
	s.args[0] = program
	s.startReady()
}

// awaitFormat waits until all stores of servers have a data format.
func awaitFormat(t *testing.T, want int, servers ...*server) {
	t.Helper()
	for _, s := range servers {
		testrun.Eventually(t, fmt.Sprintf("the stores of %s have format %d", s.data, want), func() bool {
			stores, _ := filepath.Glob(filepath.Join(s.data, "store*"))
			return len(stores) > 0 && !slices.ContainsFunc(stores, func(root string) bool {
				format, _ := dataformat.Read(vfs.OS, root)
				return format != want
			})
		})
	}
}

// startSlowLoad is like startLoad with one message every few milliseconds. Every fifth message is timed.
func startSlowLoad(t *testing.T, s *server, topic string) *load {
	l, p, stop, stopped := new(load), sdkProducer(t, s), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for n := 0; ; n++ {
			select {
			case <-stop:
				return
			case <-t.Context().Done():
				return
			case <-time.After(3 * time.Millisecond):
			}
			m := &client.Message{Topic: topic, Body: fmt.Appendf(nil, "%d.", n)}
			if n%5 == 0 {
				m.Delivery = client.At(time.Now().Add(time.Second))
			}
			if _, err := p.Send(t.Context(), m); err == nil {
				l.mu.Lock()
				l.acked = append(l.acked, string(m.Body))
				l.mu.Unlock()
			}
		}
	}()
	l.stop = func() { close(stop); <-stopped }
	return l
}

// A cluster of the last release is upgraded under load, goes back, and is upgraded for good.
func TestWayBackOfCluster(t *testing.T) {
	t.Parallel()
	old, current := lastRelease(t), goddard(t)
	c := newCluster(t, 3, setup{set: []string{"mappedFileSizeCommitLog=8388608"}})
	for _, s := range c.servers {
		s.args[0] = old
	}
	c.startAll()
	c.waitInSync()
	c.admin("topic create orders --queues 2")
	c.waitRouted("orders")
	first, l := c.servers[0], startSlowLoad(t, c.clients(), "orders")
	roll := func(program string, servers ...*server) {
		t.Helper()
		for _, s := range servers {
			s.restartAs(program)
			c.waitInSync()
			before := len(l.acknowledged())
			testrun.Eventually(t, "sends continue", func() bool { return len(l.acknowledged()) > before+100 })
		}
	}

	roll(current, c.servers[:2]...)
	first.awaitOutput(false, "cannot be finished yet: upgrade", finishUpgrade...)
	roll(current, c.servers[2])
	first.awaitOutput(true, "or wait 7 days", "cluster", "describe")
	c.admin("topic create prices --queues 1 -a cleanup.policy=COMPACTION")
	c.admin("group create billing --retry-max 3")
	c.admin("config set fileReservedTime=720 upgradeFinishDelaySeconds=900000 --yes")
	for _, command := range needLastFormat {
		first.awaitOutput(true, "", strings.Fields(command)...)
	}
	awaitFormat(t, dataformat.V10, c.servers...)

	c.servers[2].kill()
	first.awaitOutput(false, "cannot be finished yet: start", finishUpgrade...)
	c.servers[2].args[0] = old
	c.servers[2].startReady()
	c.waitInSync()
	roll(old, c.servers[:2]...)
	for _, kept := range []string{"prices", "billing-canary", "caches", "fileReservedTime: 720"} {
		first.awaitOutput(true, kept, "cluster", "export")
	}

	roll(current, c.servers...)
	first.awaitOutput(true, "is in use", finishUpgrade...)
	awaitFormat(t, dataformat.Current, c.servers...)
	roll(current, first)
	l.stop()
	testrun.Eventually(t, "the timed messages are delivered", func() bool { return !strings.Contains(c.admin("timer list -o json"), "orders") })
	wantMessages(t, c.clients(), "orders", l.acknowledged())

	first.stop()
	first.args[0] = old
	if first.tryStartReady() == nil {
		t.Error("the last release starts after the upgrade was finished")
	}
}

func TestWayBackOfServerWithMirror(t *testing.T) {
	t.Parallel()
	old, current := lastRelease(t), goddard(t)
	source := prepare(t, setup{command: "server", set: []string{"mappedFileSizeCommitLog=8388608"}})
	standby := prepareStandby(t, source)
	source.args[0], standby.args[0] = old, old
	source.startReady()
	source.awaitOutput(true, "", "topic", "create", "orders", "--queues", "1")
	standby.startReady()
	sent := 0
	copies := func() {
		t.Helper()
		sent++
		body := fmt.Sprint("order-", sent)
		source.awaitOutput(true, "", "produce", "orders", body)
		standby.awaitOutput(true, body, "consume", "orders")
	}
	copies()
	for _, program := range []string{current, old} {
		standby.restartAs(program)
		source.restartAs(program)
		copies()
	}
	source.restartAs(current)
	copies()
	source.awaitOutput(false, "upgrade the mirror", finishUpgrade...)
	standby.restartAs(current)
	standby.awaitOutput(false, "this cluster is a mirror", finishUpgrade...)
	source.awaitOutput(true, "is in use", finishUpgrade...)
	awaitFormat(t, dataformat.Current, source, standby)
	copies()
}

// The last release restores a backup that was made before the upgrade was finished.
func TestWayBackThroughBackup(t *testing.T) {
	t.Parallel()
	old, current, archive := lastRelease(t), goddard(t), "file://"+t.TempDir()
	s := prepare(t, setup{command: "server", set: []string{"mappedFileSizeCommitLog=8388608", "enablePropertyFilter=true"}})
	s.args[0] = old
	s.startReady()
	s.restartAs(current)
	s.awaitOutput(true, "", "produce", "orders", "first-order")
	s.restart() // saves how long the upgrade has waited
	s.awaitOutput(true, "", "backup", "create", archive)
	for _, program := range []string{old, current} {
		restored := prepare(t, setup{command: "server"})
		if out, err := exec.CommandContext(t.Context(), program, "backup", "restore", archive, "--data", restored.data).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", program, err, out)
		}
		restored.args[0] = program
		restored.startReady()
		restored.awaitOutput(true, "first-order", "consume", "orders")
		if got := restored.setting("enablePropertyFilter"); got != "true" {
			t.Errorf("%s: enablePropertyFilter=%s, want true", program, got)
		}
	}
}

// startUpgraded starts a server on a directory that looks like that of an earlier release.
func startUpgraded(t *testing.T) *server {
	s := prepare(t, setup{command: "server", set: []string{"queueIndex=packed"}})
	s.startReady()
	s.awaitOutput(true, "", "produce", "orders", "order")
	s.stop()
	if err := os.Remove(filepath.Join(s.data, "store", "config", "upgrade.json")); err != nil {
		t.Fatal(err)
	}
	s.startReady()
	s.awaitOutput(true, "run 'goddard cluster upgrade finish', or wait 7 days", "cluster", "describe")
	return s
}

func TestFinishUpgradeOfMasterAndSlave(t *testing.T) {
	virtual.Test(t, testFinishUpgradeOfMasterAndSlave)
}

func testFinishUpgradeOfMasterAndSlave(t *testing.T) {
	master := startUpgraded(t)
	slave := start(t, setup{nameServers: []string{master.nameServer}, set: []string{"brokerRole=SLAVE", "brokerId=1"}})
	master.awaitOutput(true, "would be used", "cluster", "upgrade", "finish", "--dry-run")
	awaitFormat(t, dataformat.Reversible, master) // for its packed index
	awaitFormat(t, dataformat.Base, slave)
	master.awaitOutput(true, "is in use", finishUpgrade...)
	awaitFormat(t, dataformat.Current, master, slave)
	master.awaitOutput(true, "finish upgrade", "audit")
	if out := mustRun(t, "", "cluster", "describe", "-n", master.nameServer); strings.Contains(out, "Upgrade:") {
		t.Errorf("cluster describe:\n%s", out)
	}
}

func TestFinishUpgradeOfGrownClusterByDelay(t *testing.T) {
	virtual.Test(t, testFinishUpgradeOfGrownClusterByDelay)
}

func testFinishUpgradeOfGrownClusterByDelay(t *testing.T) {
	first := startUpgraded(t)
	second := start(t, setup{command: "server", join: []string{first.nameServer}})
	first.awaitOutput(true, "Controllers:", "cluster", "describe")
	first.awaitOutput(true, "or wait 7 days", "cluster", "describe")
	first.awaitOutput(true, "", "config", "set", "upgradeFinishDelaySeconds=1", "--yes")
	awaitFormat(t, dataformat.Current, first, second)
}

func TestFinishUpgradeIsNotNeededForNewServers(t *testing.T) {
	virtual.Test(t, testFinishUpgradeIsNotNeededForNewServers)
}

func testFinishUpgradeIsNotNeededForNewServers(t *testing.T) {
	first := start(t, setup{command: "server"})
	first.awaitOutput(true, "", "produce", "orders", "order")
	second := start(t, setup{command: "server", join: []string{first.nameServer}})
	awaitFormat(t, dataformat.Current, first, second)
	c := newCluster(t, 2, setup{groups: 1})
	c.startAll()
	awaitFormat(t, dataformat.Current, c.servers...)
}
