// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"
)

// waits is what the preStop hook prints when its server may not stop yet.
const waits = " has to wait:"

// onlyInLongRun skips a scenario unless make test-long runs it. Two processors are too few for more clusters at once.
func onlyInLongRun(t *testing.T) {
	if os.Getenv("GODDARD_LONG") != "1" {
		t.Skip("runs with GODDARD_LONG=1")
	}
}

// While one of three servers is down, nothing stops a second server.
func TestNoStopWhileAServerIsDown(t *testing.T) {
	r := newRelease(t, "down")
	r.install("")
	r.awaitReplicas(3)
	r.goddard("topic create " + topic)
	load := r.startLoad("billing")

	r.step("crash mq-0")
	r.pod("mq-0").crash()
	r.awaitBudget(0)
	load.awaitProgress()
	load.takeFailures() // A crash may fail the sends that are under way.

	r.step("upgrade and evict")
	_, err := r.upgrade("config.fileReservedTime=48")
	r.wantError(err, "not ready: mq-0")
	r.mustUpgrade("listener.service.annotations.note=restarts-no-pod")
	r.wantError(r.evict("mq-2"), "disruption budget")

	r.step("upgrade without the check")
	last := r.pod("mq-2")
	r.mustUpgrade("config.fileReservedTime=48,stopGuard.checkUpgrade=false")
	r.awaitLog(last, waits)
	load.check()
	if last.signalled.Load() {
		t.Fatal("mq-2 was stopped while mq-0 was down")
	}

	r.step("repair mq-0")
	r.run("", "kubectl delete pod mq-0")
	r.awaitRollout()
	r.must(logContains(last, " may stop\n"))
	load.check()
	r.step("done")
}

// Kubernetes deletes the surplus pods of a StatefulSet at the same time, whatever the disruption budget says.
func TestScalingDownKeepsTheQuorum(t *testing.T) {
	onlyInLongRun(t)
	r := newRelease(t, "scaled")
	r.install("")
	r.awaitReplicas(3)
	r.goddard("topic create " + topic)
	load := r.startLoad("billing")

	r.step("scale to one pod")
	stopped, held := r.pod("mq-1"), r.pod("mq-2")
	r.run("", "kubectl scale statefulset/mq --replicas 1")
	r.await(func() error {
		if stopped.process.Load() != nil {
			stopped, held = held, stopped
			return errors.New("no pod has stopped")
		}
		return nil
	})
	r.awaitLog(held, waits)
	load.check()
	if held.signalled.Load() {
		t.Fatal("two of three servers were stopped")
	}
	load.stop()

	r.step("scale to no pod")
	r.run("", "kubectl scale statefulset/mq --replicas 0")
	r.awaitLog(r.pod("mq-0"), waits)
	r.await(func() error {
		_, err := r.exec(held.Metadata.Name, "cluster may-stop --release")
		return err
	})
	r.awaitRollout()

	r.step("scale to three pods")
	r.run("", "kubectl scale statefulset/mq --replicas 3")
	r.awaitRollout()
	r.awaitReplicas(3)
	r.startLoad("after-the-shutdown").awaitReceived(load.sent())
	r.step("done")
}

// A node autoscaler deletes all pods at once, and the first new pod has to wait for its node.
func TestDeletingAllPodsKeepsTheQuorum(t *testing.T) {
	onlyInLongRun(t)
	r := newRelease(t, "deleted")
	r.install(`
podLabels: {team: 7}
ingress: {enabled: true, hosts: [{host: mq.example.com}]}`)
	r.awaitReplicas(3)
	old := nodes.podsIn(r.namespace)

	r.step("delete all pods, while no node is free")
	nodes.unschedulable.Store(r.namespace, true)
	r.run("", "kubectl delete pods --all --wait=false")
	sleep(t.Context(), time.Minute) // This is twice the default of --all-stop-wait.
	if running := slices.DeleteFunc(old, func(p *pod) bool { return p.signalled.Load() }); len(running) < 2 {
		t.Fatalf("only %d servers still run", len(running))
	}

	r.step("uninstall") // The hooks must not wait for stopGuard.allStopWaitSeconds, which exceeds the test's patience.
	r.run("", "helm uninstall mq")
	r.await(func() error { return r.hasReadyPods(0) })
	r.step("done")
}

// Consumers and operators reach a cluster whose disks are full, also through a pod that has restarted since.
func TestFullDisksLeaveThePodsInTheService(t *testing.T) {
	onlyInLongRun(t)
	r := newRelease(t, "full")
	r.install("storage: 512Mi")
	r.awaitReplicas(3)
	r.goddard("topic create " + topic)
	r.goddard("produce " + topic + " kept")

	r.step("fill the disks")
	for _, p := range nodes.podsIn(r.namespace) {
		r.must(fillDisk(filepath.Join(p.container.Load().root, "data")))
	}
	for _, p := range nodes.podsIn(r.namespace) {
		r.await(func() error {
			if succeeds("http://"+p.container.Load().network.addr+":8080/readyz", time.Minute) {
				return fmt.Errorf("%s does not notice its full disk", p.Metadata.Name)
			}
			return nil
		})
	}

	r.step("restart mq-0")
	r.pod("mq-0").restart()
	r.awaitLog(r.pod("mq-0"), "kubelet: the container has ended")
	r.awaitRollout()
	r.goddard("consume " + topic + " --from beginning --max 1 -n mq-clients." + r.namespace + ".svc:9880")
	r.step("done")
}

// fillDisk leaves 5 % of a file system free.
func fillDisk(dir string) error {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(dir, "lost+found", "filler"))
	if err != nil {
		return err
	}
	size := int64(fs.Bavail-fs.Blocks/20) * int64(fs.Bsize)
	return errors.Join(syscall.Fallocate(int(file.Fd()), 0, 0, size), file.Close())
}
