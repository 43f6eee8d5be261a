// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// scenario runs a script in place of random operations and faults, on a shape with traffic. It is for sequences that few seeds reach.
func scenario(t *testing.T, list string, script func(*world)) { scenarioWith(t, list, nil, script) }

// scenarioWith is like scenario, with further settings of all brokers.
func scenarioWith(t *testing.T, list string, settings map[string]string, script func(*world)) {
	p, err := newPlan(1, split(list), nil, true)
	if err != nil {
		t.Fatal(err)
	}
	p.follow(t, settings, script)
}

// follow runs a script on the cluster of a plan.
func (p *plan) follow(t *testing.T, settings map[string]string, script func(*world)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	p.features = append(p.features, &feature{name: "scenario", settings: settings, start: func(w *world, _ *rand.Rand) {
		w.startClients()
		script(w)
		w.cancel()
		runtime.Goexit()
	}})
	p.simulate(t)
}

func TestReplicaLosesItsFirstLogFile(t *testing.T) {
	scenario(t, "one-group,idle,normal,pop", func(w *world) {
		w.damage(w.random("victim"), func(s *server) {
			dir := filepath.Join(dataDir, "store", "commitlog")
			for len(filesBelow(s.Disk, dir)) < 3 {
				w.sleep(time.Second)
			}
			s.kill()
			w.must(s.Disk.Remove(filepath.Join(dir, "00000000000000000000")))
		})
		w.awaitHealth()
		w.must(w.auditTopic(w.model.topics["idle"]))
	})
}

// The offsets are saved between a delivery and the kill, so the next start skips the record with the progress.
func TestMasterIsKilledAfterItsFirstDelayedMessage(t *testing.T) {
	scenario(t, "single,pop", func(w *world) {
		delayed, s := w.createTopic(topic{name: "delayed"}), w.servers()[0]
		p, err := client.NewProducer(w.clientOptions())
		w.must(err)
		defer func() { _ = p.Close() }()
		m := w.model.newMessage(delayed, "", time.Second)
		out := m.forSDK()
		out.Delivery = client.Level(1)
		w.must(errOf(p.Send(w.ctx, out)))
		w.model.acknowledged(m)
		w.sleep(9 * time.Second)
		s.kill()
		s.start()
		w.awaitHealth()
		w.must(w.auditTopic(delayed))
	})
}

// The first attempt removes the settings of the topic and of its retry topic, and then fails because the log still refuses records.
func TestRepeatedDeletionRemovesRetries(t *testing.T) {
	scenario(t, "single,recreate", func(w *world) {
		recreated, disk := w.model.topics["recreated"], w.servers()[0].Disk
		w.sleep(10 * time.Second)
		disk.SetCapacity(disk.UsedBytes() + 8192)
		w.sleep(time.Until(time.Now().Truncate(time.Second).Add(1970 * time.Millisecond))) // the broker measures the disk each second
		disk.SetCapacity(w.diskBytes)
		w.recreate(recreated, func() {})
		w.sleep(10 * time.Second)
		retries, err := w.readTopic(w.ctx, "%RETRY%survivors_recreated")
		w.must(err)
		for _, stored := range retries {
			w.model.seen(nil, recreated, stored.Body)
		}
	})
}

// No master is left that could tell whether the absent group has queues of the topic.
func TestTopicChangesAreRefusedWhileOnlyASlaveRuns(t *testing.T) {
	scenario(t, "two-replicas", func(w *world) {
		w.createTopic(topic{name: "resized", queues: 2})
		p, err := clusteradmin.Placement(w.ctx, w.admin())
		w.must(err)
		var victims []*server
		for _, s := range w.servers() {
			for _, r := range p.Groups[0].Replicas {
				if r.Server == s.addr() {
					victims = append(victims, s)
					w.promote(s)
					w.awaitHealth()
				}
			}
		}
		for _, s := range victims {
			s.kill()
		}
		w.sleep(3 * time.Second)
		changes, _, err := clusteradmin.PlanShrink(w.ctx, w.admin(), everywhere, "resized", 1)
		if _, absent := errors.AsType[*admin.AbsentError](err); !absent {
			w.failf("the plan is %+v, and the error %v", changes, err)
		}
		for command, err := range map[string]error{
			"update": errOf(topicadmin.TopicConfigsToChange(w.ctx, w.admin(), everywhere, "resized")),
			"create": errOf(topicadmin.CreateTopic(w.ctx, w.admin(), everywhere, protocol.NewTopicConfig("elsewhere"))),
			"delete": errOf(topicadmin.DeleteTopic(w.ctx, w.admin(), everywhere, "elsewhere")),
		} {
			if _, absent := errors.AsType[*admin.AbsentError](err); !absent {
				w.failf("%s: %v", command, err)
			}
		}
	})
}

// Each attempt of the master to apply the deletion changes the topic, and fails. Without a pause between them, virtual time stands still.
func TestTopicIsRecreatedWhileADiskIsFull(t *testing.T) {
	scenario(t, "one-replica,recreate", func(w *world) {
		recreated, disk := w.model.topics["recreated"], w.servers()[2].Disk
		w.sleep(3 * time.Second)
		w.pause(recreated)
		disk.SetCapacity(disk.UsedBytes() + 8192)
		time.AfterFunc(faultTime, func() { disk.SetCapacity(w.diskBytes) })
		w.sleep(2 * time.Second)
		w.recreate(recreated, func() {})
		w.sleep(2 * faultTime)
		w.must(w.auditTopic(recreated))
	})
}

// The first attempt changes the value in memory, and cannot save it.
func TestSettingIsChangedWhileTheDiskIsFull(t *testing.T) {
	scenario(t, "single", func(w *world) {
		s := w.servers()[0]
		s.Disk.SetCapacity(s.Disk.UsedBytes())
		together(func() { w.setBrokers("defaultQueryMaxNum", "77") }, func() {
			w.sleep(faultTime)
			s.Disk.SetCapacity(w.diskBytes)
		})
		s.stop()
		s.start()
		w.awaitHealth()
		w.verify("defaultQueryMaxNum")
	})
}

// The producer repeats its sends at the other brokers. The first requests must not arrive when the network works again.
func TestCutHoldsBackSendsPastADeletion(t *testing.T) {
	scenario(t, "one-replica,normal", func(w *world) {
		normal, s := w.model.topics["normal"], w.servers()[0]
		w.sleep(3 * time.Second)
		w.inject(func() {
			defer w.network.Cut(func(from, to string) bool { return from == applicationHost && to == s.Host })()
			w.sleep(5 * time.Second)
			w.recreate(normal, func() {})
		})
		w.sleep(2 * aftermath)
		w.must(w.auditTopic(normal))
	})
}
