// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package buildinfo

import (
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"
)

func TestVersionOfEachKindOfBuild(t *testing.T) {
	t.Parallel()
	const commit, placeholder = "0123456789abcdef0123456789abcdef01234567", "$Format:%H$"
	v := strings.TrimSpace(SourceVersion)
	clone := func(modified string) debug.BuildInfo {
		return debug.BuildInfo{Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: commit}, {Key: "vcs.modified", Value: modified}}}
	}
	module := func(version string) debug.BuildInfo { return debug.BuildInfo{Main: debug.Module{Version: version}} }
	for _, c := range []struct {
		name             string
		info             debug.BuildInfo
		archived, linked string
		printed, server  string
	}{
		{"clone", clone("false"), placeholder, "", v + " (0123456789ab)", v + "+0123456789ab"},
		{"changed clone", clone("true"), placeholder, "", v + " (0123456789ab+dirty)", v + "+0123456789ab.dirty"},
		{"source archive", module("(devel)"), commit, "", v + " (0123456789ab)", v + "+0123456789ab"},
		{"archive in another repository", clone("true"), strings.Repeat("f", 40), "", v + " (ffffffffffff)", v + "+ffffffffffff"},
		{"downloaded module", module("v0.0.0-20260131080000-0123456789ab"), placeholder, "", v + " (0123456789ab)", v + "+0123456789ab"},
		{"copied files", module("(devel)"), placeholder, "", v, v},
		{"version from the linker", clone("false"), placeholder, "v7.8.9", "v7.8.9 (0123456789ab)", "v7.8.9"},
	} {
		if b := newBuild(c.linked, revisionOf(&c.info, c.archived)); b.String() != c.printed || b.ServerVersion != c.server {
			t.Errorf("%s: prints %q and reports %q, want %q and %q", c.name, b, b.ServerVersion, c.printed, c.server)
		}
	}
}

func TestFilesNameTheVersionOfTheProgram(t *testing.T) {
	t.Parallel()
	const inInstall = `(?:goddard[_:]|VERSION=v?|tag=)(\d+\.[\w.-]*?)(?:[_\s\x60])`
	want := newBuild("", "").Version
	for _, c := range []struct{ path, pattern string }{
		{"CHANGELOG.md", `(?m)^## (` + regexp.QuoteMeta(want) + `)$`}, // The section of the next release may precede it.
		{"deploy/helm/goddard/Chart.yaml", `(?m)^version: (\S+)`},
		{"deploy/helm/goddard/Chart.yaml", `(?m)^appVersion: "(.+)"`},
		{"deploy/helm/restore.yaml", `/goddard:(\S+)`},
		{"deploy/compose.yaml", `GODDARD_VERSION:-(.+)}`},
		{"deploy/compose-cluster.yaml", `GODDARD_VERSION:-(.+)}`},
		{"docs/develop/testing.md", `"goddard:(.+)"`},
		{"examples/testcontainers/src/test/java/shop/OrdersTest.java", `"goddard:(.+)"`},
		{"docs/operate/upgrade.md", `goddard_(\d[^_]*)_`},
		{"docs/start/install.md", inInstall},
		{"docs/zh-CN/start/install.md", inInstall},
		{"docs/start/production.md", `goddard, tag: (.+)}`},
	} {
		text, err := os.ReadFile("../../../" + c.path)
		if err != nil {
			t.Fatal(err)
		}
		found := regexp.MustCompile(c.pattern).FindAllStringSubmatch(string(text), -1)
		if len(found) == 0 {
			t.Errorf("%s has no version that matches %s", c.path, c.pattern)
		}
		for _, m := range found {
			if m[1] != want {
				t.Errorf("%s has the version %s, but internal/cli/buildinfo/version.txt has %s", c.path, m[1], want)
			}
		}
	}
}
