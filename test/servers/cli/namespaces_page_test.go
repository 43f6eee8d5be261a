// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testmanual"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

func TestCommandsOfThePageAboutNamespaces(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/operate/namespaces.md")
	if err != nil {
		t.Fatal(err)
	}
	file := testmanual.Blocks(string(page), "Declare a team")[0].Text
	dir := t.TempDir()
	paths := strings.NewReplacer(
		"media.yaml", fileWith(t, dir, "media.yaml", file),
		"media-admin.key", filepath.Join(dir, "media-admin.key"),
		"cutter.key", filepath.Join(dir, "cutter.key"),
		"'", "",
	)
	g := startGuarded(t, "--auth", "--console=false")
	userOf := func(name string) signing.Credentials {
		secret, err := os.ReadFile(filepath.Join(dir, name+".key"))
		if err != nil {
			t.Fatal(err)
		}
		return signing.Credentials{AccessKey: name, SecretKey: strings.TrimSpace(string(secret))}
	}
	checked := 0
	for _, command := range testmanual.Commands(string(page)) {
		line := paths.Replace(strings.TrimPrefix(command, "goddard "))
		switch has := func(part string) bool { return strings.Contains(command, part) }; {
		case has("key create"):
			if code, _, errOut := runProgram(t, nil, strings.Fields(line)...); code != exitOK {
				t.Fatalf("%s: %s", command, errOut)
			}
		case has("--exit-code"):
			g.expect(userOf("media-admin"), line, true, "0 changes")
			g.do("topic create media%stray -q 1")
			if code, out, _ := runProgram(t, environOf(userOf("media-admin")), strings.Fields(line+" -n "+g.says["name server"])...); code != 3 {
				t.Errorf("with drift, the exit code is %d: %s", code, out)
			}
		case has("--prune"):
			g.expect(userOf("media-admin"), line+" --yes", true, "media%stray")
			g.expect(userOf("cutter"), "produce clips one --namespace media", true, "")
		case has("--dev"):
			dev := start(t, quiet(t, "server", "--dev", "--console=false", "--apply", fileWith(t, t.TempDir(), "media.yaml", file))...)
			if _, out, errOut := runProgram(t, nil, "topic", "list", "-n", dev.says["name server"]); !strings.Contains(out, "media%clips") {
				t.Errorf("the server for tests lists %q, and says %q", out, errOut)
			}
		case has("describe"), has("activity"), has("delete"):
			g.expect(g.admin, line, true, "clips")
		default:
			g.do(line)
			continue
		}
		checked++
	}
	if left := g.do("topic list --all") + g.do("user list") + g.do("quota list"); checked != 8 || strings.Contains(left, "media") {
		t.Errorf("%d commands were checked, and the cluster still has:\n%s", checked, left)
	}
}
