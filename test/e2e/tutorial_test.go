// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package e2e

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// Each command of the tutorial succeeds, and prints what the page shows.
func TestTutorial(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/start/tutorial.md")
	if err != nil {
		t.Fatal(err)
	}
	steps := regexp.MustCompile("(?m)^\\$ goddard (.*)\n([^$`]*)").FindAllStringSubmatch(string(page), -1)
	if want := strings.Count(string(page), "\n$ "); len(steps) != want || want == 0 {
		t.Fatalf("%d of %d commands are recognized", len(steps), want)
	}
	s := start(t, setup{command: "server"})
	for _, step := range steps {
		arguments, shown := step[1], strings.TrimSpace(step[2])
		ctx, cancel := context.WithTimeout(t.Context(), maxWait)
		command := exec.CommandContext(ctx, "sh", "-c", `exec "$0" `+arguments, goddard(t))
		var stderr strings.Builder
		command.Env, command.Stderr = append(environ(), "NAMESRV_ADDR="+s.nameServer), &stderr
		out, err := command.Output()
		cancel()
		want := regexp.MustCompile(`(?s)^` + strings.ReplaceAll(regexp.QuoteMeta(shown), `\.\.\.`, ".*") + `\s*$`)
		if err != nil || !want.Match(out) {
			t.Fatalf("goddard %s: %v\n%s%s\nthe page shows:\n%s", arguments, err, out, &stderr, shown)
		}
	}
}
