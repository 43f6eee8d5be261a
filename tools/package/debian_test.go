// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestDebianPackage(t *testing.T) {
	needDpkg(t)
	t.Chdir("../..")
	t.Setenv("GODDARD_DATA", "/of/the/builder")
	r := release{out: t.TempDir(), version: "2f01b67", time: commitTime}
	help := t.TempDir()
	if err := r.writeHelp(help); err != nil {
		t.Fatal(err)
	}
	if err := r.debian("amd64", "LICENSE", help); err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	output(t, "dpkg-deb", "--extract", r.path("linux_amd64.deb"), root)

	t.Run("control", func(t *testing.T) {
		got := output(t, "dpkg-deb", "--field", r.path("linux_amd64.deb"), "Version", "Depends")
		if want := "Version: 0.0.0~git20260131080000.2f01b67\nDepends: procps, systemd\n"; got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	})
	t.Run("alert rules", func(t *testing.T) {
		output(t, "cmp", "deploy/prometheus/alerts.yml", filepath.Join(root, "usr/share/goddard/alerts.yml"))
	})
	t.Run("completion", func(t *testing.T) {
		script := filepath.Join(root, "usr/share/bash-completion/completions/goddard")
		if got := output(t, "bash", "-c", `source "$0" && complete -p goddard`, script); !strings.Contains(got, "-F __start_goddard") {
			t.Errorf("bash completes goddard with %q", got)
		}
		for path, want := range map[string]string{
			"usr/share/zsh/vendor-completions/_goddard":        "#compdef goddard\n",
			"usr/share/fish/vendor_completions.d/goddard.fish": "\ncomplete -c goddard ",
		} {
			if !strings.Contains(output(t, "cat", filepath.Join(root, path)), want) {
				t.Errorf("%s lacks %q", path, want)
			}
		}
	})
	t.Run("manual page", func(t *testing.T) {
		checkManualPage(t, output(t, "gzip", "-dc", filepath.Join(root, "usr/share/man/man1/goddard.1.gz")))
	})
}

var (
	commandHeading = regexp.MustCompile(`(?m)^#+ (goddard .*)$`)
	knownMacro     = regexp.MustCompile(`^\.(TH|SH|SS|PP|TP|B|nf|fi|nh|ad)\s`)
)

// checkManualPage compares the source of the page with the reference page of the commands.
func checkManualPage(t *testing.T, page string) {
	reference, err := os.ReadFile("docs/reference/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	wanted := []string{
		`.TH GODDARD 1 "2026-01-31" "Goddard 2f01b67"`,
		`.B "\-\-data directory"`,
		`(default \(dqgoddard\-data\(dq)`,
		`  goddard server \-c broker.conf \-\-set flushDiskType=ASYNC_FLUSH \-\-auth=off`,
	}
	commands := commandHeading.FindAllStringSubmatch(string(reference), -1)
	if len(commands) < 100 {
		t.Fatalf("the reference page has only %d commands", len(commands))
	}
	for _, command := range commands {
		wanted = append(wanted, `.SS "`+strings.ReplaceAll(command[1], "-", `\-`)+`"`)
	}
	for _, text := range wanted {
		if !strings.Contains(page, text+"\n") {
			t.Errorf("the page lacks %s", text)
		}
	}
	if strings.Contains(page, os.Getenv("GODDARD_DATA")) {
		t.Error("the page has a default from the environment of the build")
	}
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, "'") || (strings.HasPrefix(line, ".") && !knownMacro.MatchString(line)) {
			t.Errorf("this text would be read as a macro: %s", line)
		}
	}
}

// output runs a command that must succeed, and returns its output.
func output(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return string(out)
}
