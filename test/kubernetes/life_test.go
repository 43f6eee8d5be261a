// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// A cluster with TLS and access control goes through the tasks of docs/operate/kubernetes.md, under load.
func TestLifeOfARelease(t *testing.T) {
	r := newRelease(t, "life")
	r.createSecrets()
	backups := t.TempDir()
	r.must(os.Chmod(backups, 0o777))
	values := productionValues + fmt.Sprintf(`
extraVolumes: [{name: backups, hostPath: {path: %q}}]
extraVolumeMounts: [{name: backups, mountPath: /backups}]`, backups)

	r.step("install")
	r.install(values)
	r.awaitReplicas(3)
	r.goddard("health") // the health check of compose.yaml
	r.goddard("topic create " + topic)
	load := r.startLoad("billing")
	_, err := r.exec("mq-0", "backup create file:///tmp/backup")
	r.wantError(err, "read-only file system")

	r.step("upgrade")
	old := nodes.podsIn(r.namespace)
	r.mustUpgrade("config.fileReservedTime=48")
	r.awaitRollout()
	for _, p := range old {
		r.must(logContains(p, " may stop\n"))
		r.must(logContains(p, "draining before the stop"))
	}
	load.check()

	r.step("grow")
	r.mustUpgrade("replicas=4")
	r.awaitRollout()
	r.goddard("cluster rebalance --yes")
	r.awaitReplicas(4)
	load.check()

	r.step("shrink")
	_, err = r.upgrade("replicas=3")
	r.wantError(err, "still in the cluster: mq-3")
	r.goddard("cluster remove --yes " + r.host("mq-3"))
	r.await(func() error {
		_, err := r.upgrade("replicas=3")
		return err
	})
	r.awaitRollout()
	r.run("", "kubectl delete pvc data-mq-3")
	r.awaitReplicas(4)
	load.check()
	if got := len(nodes.podsIn(r.namespace)); got != 7 {
		t.Errorf("%d pods were started, want 7: a change of replicas must restart no pod", got)
	}

	r.step("evict")
	r.awaitBudget(1)
	r.must(r.evict("mq-0"))
	r.wantError(r.evict("mq-2"), "disruption budget")
	r.awaitRollout()
	load.check()

	r.step("back up, and uninstall")
	saved := load.sent()
	r.goddard("backup create file:///backups/mq --key-file /etc/goddard-key/backup.key")
	load.check()
	load.stop()
	r.run("", "helm uninstall mq")
	r.await(func() error { return r.hasReadyPods(0) })
	r.run("", "kubectl delete pvc --all")

	r.step("restore")
	r.restore(backups)
	r.install(values, "config.fileReservedTime=48") // The restore lists this setting for the other servers.
	r.awaitReplicas(4)
	r.startLoad("after-the-restore").awaitReceived(saved)
	r.step("done")
}

// restore runs the job of restore.yaml, with a directory of backups instead of S3.
func (r *release) restore(backups string) {
	r.t.Helper()
	file, err := os.ReadFile("../../deploy/helm/restore.yaml")
	r.must(err)
	before, after, _ := strings.Cut(string(file), "image: ")
	_, after, _ = strings.Cut(after, "\n")
	job := strings.NewReplacer(
		"s3://backups/goddard?endpoint=https://s3.example.com", "file:///backups/mq",
		"  volumeMounts:\n", "  volumeMounts:\n            - {name: backups, mountPath: /backups}\n",
		"  volumes:\n", fmt.Sprintf("  volumes:\n        - {name: backups, hostPath: {path: %q}}\n", backups),
	).Replace(before + "image: goddard:" + newTag + "\n" + after)
	r.run(job, "kubectl apply --filename -")
	r.run("", "kubectl wait --for=condition=complete job/mq-restore --timeout="+patience.String())
	r.run("", "kubectl delete job mq-restore")
}

// A release that was installed with the last released chart and program is upgraded under load.
func TestUpgradeFromTheLastRelease(t *testing.T) {
	r := newRelease(t, "released")
	r.step("install the last release")
	r.run(commonValues, "helm install mq "+os.Getenv("E2E_RELEASE_CHART")+" --values - --set auth=false")
	r.awaitRollout()
	r.awaitReplicas(3)
	r.goddard("topic create " + topic)
	load := r.startLoad("billing")

	r.step("upgrade chart and image")
	if notes := r.mustUpgrade("image.tag=" + newTag); strings.Contains(notes, "WARNING") {
		t.Errorf("the notes have a warning:\n%s", notes)
	}
	r.awaitRollout()
	if r.pod("mq-0").Spec.Containers[0].StartupProbe != nil {
		t.Error("the pods have a startup probe")
	}
	load.check()
	r.step("done")
}
