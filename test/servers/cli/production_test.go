// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDoctorTriesTheBackupDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "file"), "")
	for path, want := range map[string]string{"": "can be written", "new/archive": "can be written", "file": "will fail", "file/archive": "will fail"} {
		_, out, errOut := runProgram(t, nil, quiet(t, "doctor", "--set", "backupURL=file://"+filepath.Join(dir, path))...)
		if !strings.Contains(out, want) {
			t.Errorf("%q: want %q in: %s%s", path, want, out, errOut)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("the directory has %v: %v", left, err)
	}
}

func TestRestoreRemindsOfAccessControl(t *testing.T) {
	t.Parallel()
	g, url := startGuarded(t, "--auth"), "file://"+t.TempDir()
	g.expect(g.admin, "backup create "+url, true, "created backup")
	if code, out, errOut := runProgram(t, nil, "backup", "restore", url, "--data", t.TempDir()); code != 0 || !strings.Contains(out, "add --auth:") {
		t.Errorf("code %d: %s%s", code, out, errOut)
	}
}

func TestDotsAreNoUserName(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	g.expect(g.admin, "user create ..", false, "invalid user name")
	g.expect(g.admin, "acl grant . --produce orders", false, "invalid user name")
}

func TestConsoleNotesAQuotaWithoutSubject(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	password := g.password()
	for _, row := range [][3]string{{"user", "admin", "of admin was set"}, {"user", "typo", "no effect"}, {"topic", "typo", "no effect"}, {"group", "typo", "no effect"}} {
		body := strings.NewReader(`{"kind":"` + row[0] + `","name":"` + row[1] + `","messages":1}`)
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, g.says["console"]+"/api/v1/quotas", body)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		req.SetBasicAuth("admin", password)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || !strings.Contains(string(text), row[2]) {
			t.Errorf("%v: %s, %v", row, text, err)
		}
	}
}
