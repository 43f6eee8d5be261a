// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestUpgradeNeedsAChoiceAboutAccessControl(t *testing.T) {
	const (
		variables = "etc/default/goddard"
		dropIn    = "etc/systemd/system/goddard.service.d/override.conf"
		table     = "var/lib/goddard/metadata/table.json"
		mode      = "var/lib/goddard/access.mode"
		open      = "GODDARD_LISTEN=0.0.0.0\n"
		local     = "GODDARD_LISTEN=127.0.0.1\n"
		withFile  = "GODDARD_CONFIG=/etc/broker.conf\n"
		users     = `{"keys":[{"secret":"s"}]}`
		start     = "ExecStart=/usr/bin/goddard server --data /var/lib/goddard "
	)
	shipped, err := os.ReadFile("../../deploy/systemd/goddard.default")
	if err != nil {
		t.Fatal(err)
	}
	type files map[string]string
	for _, row := range []struct {
		files   files
		refused bool
	}{
		{files{}, false},
		{files{variables: string(shipped)}, false},
		{files{variables: open + "#GODDARD_AUTH=on"}, true},
		{files{variables: open + "GODDARD_AUTH="}, true},
		{files{variables: "GODDARD_LISTEN=\"0.0.0.0\"\r\n"}, true},
		{files{variables: open + "GODDARD_AUTH=\"off\""}, false},
		{files{variables: open + "GODDARD_AUTH=on"}, false},
		{files{variables: open, mode: "on\n"}, false},
		{files{variables: open, mode: "off\n"}, true},
		{files{variables: "GODDARD_JOIN=mq1,mq2"}, true},
		{files{variables: withFile, "etc/broker.conf": "fileReservedTime=48"}, true},
		{files{variables: withFile, "etc/broker.conf": "aclEnable = false"}, false},
		{files{variables: local + withFile + "GODDARD_HTTP_LISTEN=0.0.0.0:8080\nGODDARD_KAFKA_LISTEN=:9092"}, false},
		{files{variables: local + "GODDARD_KAFKA_LISTEN=0.0.0.0:9092"}, true},
		{files{variables: local + "GODDARD_LISTENER=a=:9880,mq:9880"}, false},
		{files{variables: local + "GODDARD_LISTENER=a=0.0.0.0:9880,mq:9880"}, true},
		{files{variables: local, dropIn: start + "--listen 0.0.0.0"}, true},
		{files{variables: open, dropIn: start + "--auth --rack a"}, false},
		{files{variables: open, dropIn: `Environment="GODDARD_AUTH=off"`}, false},
		{files{variables: local, table: users}, true},
		{files{variables: local, table: users, mode: "off\n"}, false},
	} {
		root := t.TempDir()
		for name, text := range row.files {
			path := filepath.Join(root, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		for action, refused := range map[string]bool{"install": false, "upgrade": row.refused} {
			cmd := exec.Command("sh", "../../deploy/deb/preinst", action)
			cmd.Env = []string{"DPKG_ROOT=" + root, "PATH=" + os.Getenv("PATH")}
			out, err := cmd.CombinedOutput()
			if (err != nil) != refused || (len(out) > 0) != refused || strings.Contains(string(out), "GODDARD_AUTH=off") != refused {
				t.Errorf("%s with %q: %v\n%s", action, row.files, err, out)
			}
		}
	}
}
