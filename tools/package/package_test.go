// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/CycloneDX/cyclonedx-go"
)

var commitTime = time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)

func needDpkg(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("dpkg"); err != nil {
		t.Skip("needs dpkg")
	}
}

func TestDebianVersionsSortLikeReleases(t *testing.T) {
	t.Parallel()
	needDpkg(t)
	ascending := []string{
		"f469e0d", "2f01b67-dirty", "1234567", "v0.0.1", "v1.2.3-rc.1", "v1.2.3-rc.1-2-gabc1234", "v1.2.3-rc.2", "v1.2.3", "v1.2.3-dirty",
		"v1.2.3-4-gfff1234", "v1.2.3-10-g0001234-dirty", "1.2.4", "v1.2.4+build-1",
		"1.2.4+git20260131080000.fff1234-dirty", "1.2.4+git20260131080001.0001234", "v1.10.0",
	}
	before := "0~"
	for i, version := range ascending {
		got := debianVersion(version, commitTime.Add(time.Duration(i)*time.Second))
		if out, err := exec.Command("dpkg", "--compare-versions", before, "lt", got).CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("%s is %s, which does not sort above %s: %s", version, got, before, out)
		}
		before = got
	}
	if got := debianVersion("v1.2.3", commitTime); got != "1.2.3" {
		t.Errorf("a release is %s", got)
	}
}

func TestDefaultVersionIsThatOfTheSource(t *testing.T) {
	t.Chdir("../..")
	commit, err := git("rev-parse", "--short=12", "HEAD")
	if err != nil {
		t.Skip("needs a clone")
	}
	text, err := os.ReadFile(versionFile)
	if err != nil {
		t.Fatal(err)
	}
	r := release{out: filepath.Join(t.TempDir(), "dist")}
	if err := r.prepare("."); err != nil || r.version != "v"+strings.TrimSpace(string(text)) {
		t.Fatalf("version %q, error %v, want %s", r.version, err, text)
	}
	r.time = commitTime
	if got, want := debianVersion(r.exactVersion(), r.time), "+git20260131080000."+commit; !strings.Contains(got, want) {
		t.Errorf("the Debian version %s lacks %s", got, want)
	}
}

// The scripts run with only recording commands in their PATH. deb-systemd-invoke is the command that asks policy-rc.d.
func TestScriptsAskThePolicy(t *testing.T) {
	for call, want := range map[string]string{
		"postinst configure": "systemd-sysusers goddard.conf\nsystemctl daemon-reload\ndeb-systemd-invoke try-restart goddard.service\n",
		"prerm remove":       "deb-systemd-invoke stop goddard.service\nsystemctl disable goddard.service\n",
		"prerm upgrade":      "",
	} {
		dir := t.TempDir()
		for _, name := range []string{"systemctl", "systemd-sysusers", "deb-systemd-invoke"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho "+name+` "$@"`), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		name, argument, _ := strings.Cut(call, " ")
		script, err := os.ReadFile("../../deploy/deb/" + name)
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("/bin/sh", "-c", strings.ReplaceAll(string(script), "/run/systemd/system", dir), name, argument)
		cmd.Env = []string{"PATH=" + dir}
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != want {
			t.Errorf("%s ran\n%s%v\nwant\n%s", call, out, err, want)
		}
	}
}

func TestSBOMNamesTheStandardLibraryAndTheScripts(t *testing.T) {
	self, err := os.ReadFile(os.Args[0])
	t.Chdir("../..")
	binary := filepath.Join(t.TempDir(), "binary")
	if err == nil {
		err = os.WriteFile(binary, self, 0o600)
	}
	if err == nil {
		err = (&release{version: "v1.2.3+build", time: commitTime}).modules(binary)
	}
	if err != nil {
		t.Fatal(err)
	}
	var bom cyclonedx.BOM
	if text, err := os.ReadFile(binary + ".cdx.json"); err != nil || json.Unmarshal(text, &bom) != nil {
		t.Fatalf("%s, %v", text, err)
	}
	want := "pkg:golang/stdlib@" + goVersion(runtime.Version())
	if !slices.ContainsFunc(*bom.Components, func(c cyclonedx.Component) bool { return c.Name == "stdlib" && c.PackageURL == want }) {
		t.Errorf("%s is missing", want)
	}
	i := slices.IndexFunc(*bom.Components, func(c cyclonedx.Component) bool { return strings.HasPrefix(c.PackageURL, "pkg:npm/uplot@") })
	if i < 0 {
		t.Fatal("uPlot is missing")
	}
	notice, err := os.ReadFile("NOTICE")
	if named := "uPlot " + (*bom.Components)[i].Version + " "; err != nil || !strings.Contains(string(notice), named) {
		t.Errorf("NOTICE does not name %s: %v", named, err)
	}
	if got := bom.Metadata.Component.PackageURL; !strings.HasSuffix(got, "@v1.2.3%2Bbuild") {
		t.Errorf("the version is not escaped in %s", got)
	}
	if got := goVersion("go1.26.1-X:jsonv2"); got != "1.26.1" {
		t.Errorf("Go with an experiment is %s", got)
	}
}
