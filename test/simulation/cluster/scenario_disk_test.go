// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// expectStatus checks the response to a health check. It needs the feature http.
func (w *world) expectStatus(s *server, path string, want int) {
	c := http.Client{Transport: &http.Transport{DialContext: w.operator.DialContext, DisableKeepAlives: true}, Timeout: time.Second}
	resp, err := c.Get("http://" + s.Host + httpPort + path)
	w.must(err)
	if _ = resp.Body.Close(); resp.StatusCode != want {
		w.must(fmt.Errorf("%s of %s has the status %d, want %d", path, s, resp.StatusCode, want))
	}
}

func TestDiskOfTheLeaderAndMasterHangs(t *testing.T) {
	scenario(t, "one-group,http", func(w *world) {
		s := w.serverIn("leader")
		w.promote(s)
		w.awaitHealth()
		p := w.startProbes(w.clientAddrs())
		defer p.stop()
		w.sleep(3 * time.Second)
		repair, began := hungDisk(s, nil), time.Now()
		w.sleep(12 * time.Second)
		w.must(p.meet(normalService, began.Add(9*time.Second), began.Add(11*time.Second)))
		if w.controllerOf(s).IsLeader {
			w.failf("%s still calls itself the leader", s)
		}
		w.expectStatus(s, "/readyz", http.StatusServiceUnavailable)
		repair()
		w.awaitHealth()
		w.expectStatus(s, "/readyz", http.StatusOK)
	})
}

func TestDiskOfAnIdleServerHangs(t *testing.T) {
	scenario(t, "single,http", func(w *world) {
		s := w.servers()[0]
		repair := hungDisk(s, nil)
		for range 6 {
			w.expectStatus(s, "/healthz", http.StatusOK)
			w.sleep(10 * time.Second)
			w.expectStatus(s, "/readyz", http.StatusServiceUnavailable)
		}
		w.expectStatus(s, "/healthz", http.StatusServiceUnavailable)
		repair()
		w.sleep(time.Second)
		w.expectStatus(s, "/healthz", http.StatusOK)
		w.expectStatus(s, "/readyz", http.StatusOK)
	})
}

// A thin volume is full for a while. The restart is asked for only when it would help.
func TestFailedSyncFailsTheLivenessProbe(t *testing.T) {
	scenario(t, "single,http", func(w *world) {
		s := w.servers()[0]
		orders := w.createTopic(topic{name: "orders"})
		p, err := client.NewProducer(w.clientOptions())
		w.must(err)
		defer func() { _ = p.Close() }()
		s.Disk.FailWrites(func(op faultfs.Op) error {
			if op.Syncs() && strings.Contains(op.Path, "commitlog") {
				return syscall.ENOSPC
			}
			return nil
		})
		if w.plain(orders)(w.ctx, p, nil) == nil {
			w.failf("a send succeeds without a sync")
		}
		for range 3 {
			w.expectStatus(s, "/healthz", http.StatusOK)
			w.sleep(10 * time.Second)
		}
		if refused := findings.Of(w.status(), findings.SendsRefused); len(refused) != 1 || !strings.Contains(refused[0].Cause, "restart") {
			w.failf("the findings are %+v", w.status())
		}
		s.Disk.FailWrites(nil)
		w.expectStatus(s, "/healthz", http.StatusOK) // This request starts the test write.
		w.sleep(10 * time.Second)
		w.expectStatus(s, "/healthz", http.StatusServiceUnavailable)
		s.kill()
		s.start()
		w.eventually("sends go on", func() error { return w.plain(orders)(w.ctx, p, nil) })
		w.expectStatus(s, "/healthz", http.StatusOK)
	})
}

// The disk hangs for longer than syncFlushTimeout while commits and timed messages wait for their write.
func TestHungDiskStoresNothingTwice(t *testing.T) {
	scenario(t, "single,transactions,timed", func(w *world) {
		s := w.servers()[0]
		for range 8 {
			w.sleep(5 * time.Second)
			repair := hungDisk(s, nil) // the model is not told, so it excuses nothing
			w.sleep(12 * time.Second)
			repair()
		}
		w.finishProducers()
		for name, topic := range w.model.topics {
			w.eventually("topic "+name+" has each message once", func() error { return w.auditTopic(topic) })
		}
	})
}

// A reader that is behind must wait for the disk or for the next master.
func TestFailedReadsSkipNoMessage(t *testing.T) {
	for _, c := range []struct{ shape, dir string }{{"single", ""}, {"one-group", "store/consumequeue"}, {"one-group", "store/commitlog"}} {
		t.Run(c.shape+"/"+c.dir, func(t *testing.T) {
			scenario(t, c.shape, func(w *world) {
				p, s := w.startProbes(w.clientAddrs()), w.servers()[0]
				for range 300 {
					p.send()
				}
				p.stop()
				w.sleep(15 * time.Second) // until the queues are in their files
				if clustered(w.shape) {
					s = w.serverIn("master")
				}
				if repair := s.failReads(filepath.Join(dataDir, c.dir)); !clustered(w.shape) {
					time.AfterFunc(faultTime, repair)
				}
				w.must(p.stored())
			})
		})
	}
}

// The requests wait in the backlog of the server's port, after the tool has given up on that server.
func TestServerWithoutDescriptorsUndoesNoSettingLater(t *testing.T) {
	scenario(t, "one-group", func(w *world) {
		repair, rng := noDescriptors(w.serverIn("follower"), nil), w.random("values")
		for range 4 {
			w.connectOperator()
			changeSettings(w, rng)
		}
		repair()
		w.awaitHealth()
		w.verify("the key-value setting")
	})
}

func TestFullFollowerHoldsUpNeitherRetentionNorCompaction(t *testing.T) {
	for _, percent := range []int{88, 100} {
		scenario(t, "one-group,compacted,timed", func(w *world) {
			master, full := w.serverIn("master"), w.serverIn("follower")
			logFiles := func() []string { return filesBelow(master.Disk, filepath.Join(dataDir, "store", "commitlog")) }
			w.setBrokers("deleteWhen", time.Now().Format("15"))
			w.sleep(5 * time.Second)
			w.inject(func() {
				full.Disk.Fill(10*full.Disk.UsedBytes(), percent)
				w.sleep(5 * time.Second)
				written := logFiles()
				w.sleep(2 * retentionTime)
				size, err := topicadmin.Size(w.ctx, w.admin(), everywhere, compactedTopic)
				w.must(err)
				if first := logFiles()[0]; first <= written[len(written)-1] || size.RemovedMessages == 0 {
					w.failf("the log begins with %s, and compaction has removed %d messages", first, size.RemovedMessages)
				}
				full.Disk.SetCapacity(w.diskBytes)
				w.awaitHealth()
				w.promote(full)
			})
			w.finishProducers()
			w.eventually("each key has its last value", w.auditCompacted)
		})
	}
}

// Both followers run out of space while the master has plenty. They must still be able to save the catalog of the
// tiered topics, or they could never remove a log file, and their controllers could not vote.
func TestFullFollowersFreeTheirDisks(t *testing.T) {
	scenario(t, "three-replicas,small-disk", func(w *world) {
		w.sleep(5 * time.Second)
		w.serverIn("master").Disk.SetCapacity(-1)
		w.inject(func() {
			w.setBrokers("cleanResourceInterval", "30000")
			w.sleep(25 * time.Second)
			for _, s := range w.servers() {
				w.must(vfs.WriteFile(s.Disk, filepath.Join(dataDir, "state-of-16-KiB"), make([]byte, 16<<10)))
			}
			w.setBrokers("cleanResourceInterval", "1000")
			w.awaitHealth()
		})
		w.finishProducers()
		w.eventually("no message is lost", func() error { return w.auditTopic(w.model.topics["bulk"]) })
	})
}

// All disks fill up while a group is down. Its backlog moves, outlasts a restart or a failover, and stops no sends.
func TestBacklogOutlivesTheLogOnFullDisks(t *testing.T) {
	for _, shape := range []string{"single", "one-group"} {
		scenario(t, shape, func(w *world) {
			orders, filler := w.createTopic(topic{name: "orders"}), w.createTopic(topic{name: "filler"})
			g := w.createGroup("billing", orders)
			plan, err := groupadmin.PlanReset(w.ctx, w.admin(), everywhere, g.name, orders.name, nil, groupadmin.Position{})
			w.must(err)
			w.must(errOf(groupadmin.SetOffsets(w.ctx, w.admin(), plan)))
			p, err := client.NewProducer(w.clientOptions())
			w.must(err)
			defer func() { _ = p.Close() }()
			for range 20 {
				w.must(w.plain(orders)(w.ctx, p, nil))
			}
			fill := func() error {
				return errOf(p.Send(w.ctx, &client.Message{Topic: filler.name, Body: make([]byte, 1000)}))
			}
			for range 2000 {
				w.must(fill())
			}
			w.inject(func() {
				for _, s := range w.servers() {
					s.Disk.Fill(3*s.Disk.UsedBytes(), 92)
				}
				w.sleep(5 * time.Second)
				w.eventually("the backlog moves, and sends go on", fill)
				checkSegments(w)
				master := w.servers()[0]
				if clustered(w.shape) {
					master = w.serverIn("master")
				}
				master.kill()
				if !clustered(w.shape) {
					master.start()
					master.Disk.Fill(3*master.Disk.UsedBytes(), 92) // Each start gives the disk its usual size.
				}
				w.eventually("the next master accepts sends", fill)
				w.sleep(10 * time.Second)
				w.pull(g, succeed)
				w.startClients()
				w.eventually("the group gets its backlog", func() error { return w.model.unconsumed(time.Now()) })
			})
		})
	}
}

// All disks are too full, and a snapshot keeps the files of the master. It must not remove its log, and a replica takes over.
func TestSnapshotOfTheMastersDisk(t *testing.T) {
	scenario(t, "one-group", func(w *world) {
		filler := w.createTopic(topic{name: "filler"})
		p, err := client.NewProducer(w.clientOptions())
		w.must(err)
		defer func() { _ = p.Close() }()
		fill := func() error {
			return errOf(p.Send(w.ctx, &client.Message{Topic: filler.name, Body: make([]byte, 1000)}))
		}
		for range 2000 {
			w.must(fill())
		}
		reported := func(want int) func() error {
			return func() error {
				if all := w.status(); len(findings.Of(all, "space_not_freed")) != want {
					return fmt.Errorf("the findings are %+v", all)
				}
				return nil
			}
		}
		w.inject(func() {
			old, log := w.serverIn("master"), filepath.Join(dataDir, "store", "commitlog")
			files := filesBelow(old.Disk, log)
			var links []string
			for _, file := range files {
				path := filepath.Join(log, filepath.Base(file))
				links = append(links, path+".snapshot")
				w.must(old.Disk.Link(path, path+".snapshot"))
			}
			for _, s := range w.servers() {
				s.Disk.Fill(2*s.Disk.UsedBytes(), 89)
			}
			w.eventually("the snapshot is reported", reported(1))
			w.sleep(30 * time.Second)
			if left := len(filesBelow(old.Disk, log)) - len(links); w.serverIn("master") == old || left < len(files)/2 {
				w.failf("%s is the master, and %s has %d of %d log files", w.serverIn("master"), old, left, len(files))
			}
			w.eventually("sends go on", fill)
			for _, link := range links {
				w.must(old.Disk.Remove(link))
			}
			w.eventually("the finding ends", reported(0))
		})
	})
}
