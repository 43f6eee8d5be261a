// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func want(t *testing.T, what string, got any, wanted string) {
	t.Helper()
	if text := fmt.Sprint(got); text != wanted {
		t.Errorf("%s: got %s, want %s", what, text, wanted)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, root, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Join(root, filepath.Dir(name)), 0o755))
	must(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o644))
}

func git(t *testing.T, root string, at time.Time, args ...string) {
	t.Helper()
	cmd := exec.Command("git", append([]string{"-c", "user.name=Test", "-c", "user.email=test@example.com"}, args...)...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "GIT_COMMITTER_DATE="+at.Format(time.RFC3339), "GIT_CONFIG_GLOBAL="+os.DevNull)
	if text, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("git %v: %v\n%s", args, err, text)
	}
}

func TestRecentChanges(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	start := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	git(t, root, start, "init")
	for i := range 40 { // There is a commit every half hour.
		write(t, root, fmt.Sprintf("docs/文 %02d.md", i), "one\ntwo\n")
		git(t, root, start, "add", ".")
		git(t, root, start.Add(time.Duration(i)*30*time.Minute), "commit", "-m", "change")
	}
	for age, first := range map[time.Duration]int{20 * time.Hour: 0, 26*time.Hour - time.Minute: 4, 1000 * time.Hour: 10} {
		found, err := recentChanges(root, start.Add(age))
		must(t, err)
		want(t, fmt.Sprint("the oldest change after ", age), slices.Min(slices.Collect(maps.Keys(found))), fmt.Sprintf("docs/文 %02d.md", first))
		want(t, "the lines", found.within([]string{"docs"}), fmt.Sprint(2*(40-first)))
	}

	clone := t.TempDir()
	git(t, root, start, "clone", "--depth=1", "file://"+root, clone)
	_, err := recentChanges(clone, start)
	want(t, "the error without history", err, "the clone is shallow")
}

func TestPathsOfAStep(t *testing.T) {
	t.Parallel()
	changed := changes{"deploy/compose.yaml": 1, "deploy/helm/values.yaml": 10, "deployment.md": 100}
	for patterns, lines := range map[string]string{"deploy": "11", "deploy/*.yaml": "1", "deploy/h*": "10", "deploy deploy/helm": "11", "helm": "0"} {
		want(t, patterns, changed.within(strings.Fields(patterns)), lines)
	}
}

func TestAffectedStepsComeFirstAndTheRestRotates(t *testing.T) {
	t.Parallel()
	steps, err := parseSteps("# remark\na java 1 a\n  more\n\nb other 2 b\nc other 3 c\nd alone 4 d\ne alone 5 e\n")
	must(t, err)
	want(t, "the paths", steps[0].paths, "[a more]")
	steps[1].weight = 5
	steps[3].weight = 9
	for day, order := range []string{
		"[alone 4 d other 2 b java 1 a later 3 c later 5 e]",
		"[alone 4 d other 2 b other 3 c later 1 a later 5 e]",
		"[alone 4 d other 2 b alone 5 e later 1 a later 3 c]",
	} {
		want(t, fmt.Sprint("day ", day), choose(steps, time.Unix(0, 0).AddDate(0, 0, day).Add(time.Hour), false), order)
	}
	want(t, "all", choose(steps, time.Unix(0, 0), true), "[alone 4 d other 2 b java 1 a other 3 c alone 5 e]")

	for _, text := range []string{"a java 1", "a jvm 1 path", "a java some path", "  path"} {
		if _, err := parseSteps(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestRaceDetectorFollowsImports(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	write(t, root, "go.mod", "module example.com/m\n")
	for folder, imports := range map[string]string{"low": "sync", "high": "example.com/m/low", "apart": "sync", "test/all": "example.com/m/high"} {
		name := filepath.Base(folder)
		write(t, root, folder+"/a.go", "package "+name)
		write(t, root, folder+"/a_test.go", fmt.Sprintf("package %s\nimport _ %q", name, imports))
	}
	write(t, root, "high/b.go", "package high\nimport _ \"example.com/m/low\"")
	folders := []string{"./apart", "./high", "./low", "./test/all"}
	for file, weights := range map[string]string{
		"low/a.go": "[0 2 20 2]", "high/testdata/old/file": "[0 20 0 2]", "go.mod": "[2 2 2 2]", "README.md": "[0 0 0 0]",
	} {
		steps, err := raceSteps(root, folders, changes{file: 20})
		must(t, err)
		var got []int
		for _, s := range steps {
			got = append(got, s.weight)
		}
		want(t, "the weights for "+file, got, weights)
	}

	steps, err := raceSteps(root, folders, nil)
	must(t, err)
	other := step{target: "site", track: "other", duration: time.Minute}
	postponed := steps[1]
	postponed.track = later
	want(t, "the commands", joinRaces([]step{steps[3], other, steps[0], steps[3], postponed}),
		"[alone 5 race ./test/all ./apart other 1 site alone 4 race ./test/all later 1 race ./high]")
}

// A path that has been renamed would never choose its step.
func TestStepsOfTheRepositoryExist(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../.ci/steps")
	must(t, err)
	steps, err := parseSteps(string(text))
	must(t, err)
	makefile, err := os.ReadFile("../../Makefile")
	must(t, err)
	for _, s := range steps {
		if !strings.Contains(string(makefile), "\n"+s.target+":") {
			t.Errorf("the Makefile has no target %s", s.target)
		}
		for _, pattern := range s.paths {
			if found, _ := filepath.Glob("../../" + pattern); len(found) == 0 {
				t.Errorf("the step %s has the path %s, which does not exist", s.target, pattern)
			}
		}
	}
}
