// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// The job for Kubernetes restores into a new volume, and the servers start as those of the chart do.
func TestRestoreJob(t *testing.T) { virtual.Test(t, testRestoreJob) }

func testRestoreJob(t *testing.T) {
	source, url, key := start(t, setup{command: "server", set: []string{"mappedFileSizeCommitLog=1048576"}}), "file://"+t.TempDir(), keyFile(t, "b")
	source.awaitOutput(true, "", "produce", "orders", "first-order")
	source.awaitOutput(true, "", "backup", "create", url)
	source.stop()

	c := newPlacedCluster(t, 3, "--replicas", "3")
	var job manifest
	text, err := os.ReadFile("../../deploy/helm/restore.yaml")
	_, text, _ = bytes.Cut(text, []byte("---\n"))
	if err := errors.Join(err, yaml.Unmarshal(text, &job), os.Mkdir(filepath.Join(c.servers[0].data, "lost+found"), 0o700)); err != nil {
		t.Fatal(err)
	}
	container := job.Spec.Template.Spec.Containers[0]
	places := map[string]string{container.Args[2]: url, container.Mounts[0].Path: c.servers[0].data, container.Mounts[1].Path + "/backup.key": key}
	for i, arg := range container.Args {
		container.Args[i] = cmp.Or(places[arg], arg)
	}
	mustRun(t, "", container.Args...)
	c.startAll()
	c.awaitBodies("orders", []string{"first-order"})
}
