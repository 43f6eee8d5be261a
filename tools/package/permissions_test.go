// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestUpgradeHidesTheSettingsFromOtherUsers(t *testing.T) {
	root := t.TempDir()
	file := filepath.Join(root, "etc/default/goddard")
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, nil, 0o644), os.Chmod(file, 0o644),
		os.WriteFile(filepath.Join(root, "systemd-sysusers"), []byte("#!/bin/sh\n"), 0o755)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", "../../deploy/deb/postinst", "configure")
	cmd.Env = []string{"DPKG_ROOT=" + root, "PATH=" + root + ":" + os.Getenv("PATH")}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("after the upgrade: %v, %v", info, err)
	}
}
