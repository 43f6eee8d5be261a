// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package repository_test

import (
	"go/build"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// These lists have patterns of folders, in the form of the type rule.
const (
	// secondLevel has the folders in which all tests belong to the second level.
	secondLevel = "test/servers/...,test/simulation/cluster," + builtProgram
	// builtProgram has the folders whose servers are built without the race detector.
	builtProgram = "test/e2e,test/containers,test/kubernetes"
	// firstLevelServers has the folders whose first level may start servers. In client, only the examples do.
	firstLevelServers = "test/smoke,client/clienttest,internal/testcluster/..."
)

var (
	startsServer = regexp.MustCompile(`\b(testcluster\.Start|clienttest\.Start|testsite\.New|testrun\.Program|node\.Run|broker\.(New|Open))\(`)
	testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\((?:\w+ \*testing\.[TF])?\)`)
	externalTest = regexp.MustCompile(`(?m)^package \w+_test$`)
)

// testFile is a file with tests in the main module. Its name begins at the root of the repository.
type testFile struct {
	name string
	dir  string
	text string
}

// readTestFiles returns the test files of the main module, whatever their build constraints.
func readTestFiles(t *testing.T) (files []testFile) {
	t.Helper()
	root := os.DirFS("../..")
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if entry.IsDir() {
			_, err := fs.Stat(root, name+"/go.mod")
			if err == nil || slices.Contains([]string{".git", "bin", "node_modules", "testdata"}, entry.Name()) {
				return fs.SkipDir
			}
		}
		if !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		text, err := fs.ReadFile(root, name)
		files = append(files, testFile{name: name, dir: path.Dir(name), text: string(text)})
		return err
	})
	if err != nil || len(files) < 100 {
		t.Fatalf("%d test files found, error %v", len(files), err)
	}
	return files
}

// builds reports whether Go compiles the file with some tags on Linux or on macOS, which are the systems whose files CI tests.
func (f testFile) builds(t *testing.T, tags ...string) bool {
	t.Helper()
	return slices.ContainsFunc([]string{"linux", "darwin"}, func(system string) bool {
		context := build.Default
		context.GOOS = system
		context.CgoEnabled = true
		context.BuildTags = tags
		ok, err := context.MatchFile("../../"+f.dir, path.Base(f.name))
		if err != nil {
			t.Fatal(err)
		}
		return ok
	})
}

// outputOf runs a program in the root of the repository. It skips the test if the program is not installed.
func outputOf(t *testing.T, program string, args ...string) string {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("needs %s", program)
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = "../.."
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "PACKAGES=./...") // A make that runs this test passes on its variables.
	cmd.Env = append(cmd.Env, "GOFLAGS=")                          // The overlay of make test-macos-all hides the files of Linux.
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v: %s", cmd, err, &stderr)
	}
	return string(out)
}

func TestPlaceOfATestTellsItsLevel(t *testing.T) {
	t.Parallel()
	for _, f := range readTestFiles(t) {
		firstLevel := f.builds(t)
		isExample := strings.HasPrefix(f.name, "client/example_") || f.name == "client/main_test.go"
		// client.Burst is the only private step that an external test borrows from the tests inside its package.
		usesPrivateNames := !externalTest.MatchString(f.text) || strings.Contains(f.text, "client.Burst(")
		switch {
		case matches(secondLevel, f.dir):
			if firstLevel {
				t.Errorf("%s needs the line //go:build testall, like all files of its folder", f.name)
			}
		case !startsServer.MatchString(f.text) || matches(firstLevelServers, f.dir) || isExample:
		case firstLevel || !usesPrivateNames:
			t.Errorf("%s starts a server: move it to test/servers, or give it the tag testall if it needs private names", f.name)
		}
	}
}

// Linking the broker takes seconds for each program.
func TestFirstLevelLinksTheBrokerOnlyWhereItMust(t *testing.T) {
	t.Parallel()
	const format = `{{$path := .ImportPath}}{{range .Deps}}{{if eq . "` + module + `internal/broker"}}{{$path}}{{"\n"}}{{end}}{{end}}`
	linking := strings.Split(outputOf(t, "go", "list", "-e", "-test", "-f", format, "./..."), "\n")
	if !slices.Contains(linking, module+"test/smoke.test") {
		t.Fatalf("test/smoke is not among the programs that link the broker: %q", linking)
	}
	for _, program := range linking {
		tested, isTest := strings.CutSuffix(program, ".test")
		dir := strings.TrimPrefix(tested, module)
		if isTest && !slices.Contains(linking, tested) && !matches(firstLevelServers+",client,internal/broker", dir) {
			t.Errorf("the tests of %s link the broker, although the package does not: move those that need it to test/servers", dir)
		}
	}
}

func TestCIRunsEachTestOfTheSecondLevel(t *testing.T) {
	t.Parallel()
	// The script gets a go command that prints the arguments of go test.
	printingGo := filepath.Join(t.TempDir(), "go")
	const script = "#!/bin/sh\n[ \"$1\" = test ] || exec go \"$@\"\nprintf '%s\\n' \"$@\"\n"
	if err := os.WriteFile(printingGo, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	out := outputOf(t, "make", "-s", "test-all", "GO="+printingGo)
	runs := func(dir, test string) bool {
		for command := range strings.SplitSeq("\n"+out, "\ntest\n") {
			if strings.HasPrefix(command, "-tags\ntestall,synctests\n") && strings.Contains(command+"\n", "/"+dir+"\n") {
				_, selection, selects := strings.Cut(command, "\n-run\n^(")
				selection, _, _ = strings.Cut(selection, ")$\n")
				return !selects || strings.Contains("|"+selection+"|", "|"+test+"|")
			}
		}
		return false
	}

	for _, f := range readTestFiles(t) {
		if f.builds(t) {
			continue
		}
		onlyLinted := f.builds(t, "testall") && !testFunction.MatchString(f.text) // It reports that the tag synctests is missing.
		if !f.builds(t, "testall", "synctests") && !f.builds(t, "testall", "synctests", "race") && !onlyLinted {
			t.Errorf("no step of CI meets the build constraint of %s", f.name)
		}
		for _, m := range testFunction.FindAllStringSubmatch(f.text, -1) {
			if !runs(f.dir, m[1]) {
				t.Errorf("make test-all leaves out %s in %s", m[1], f.name)
			}
		}
	}
}

func TestRaceDetectorReachesTheTestsOfWholeServers(t *testing.T) {
	t.Parallel()
	raced := strings.Join(strings.Fields(outputOf(t, "make", "-s", "race-packages")), "\n") + "\n"
	for _, f := range readTestFiles(t) {
		hasServers := matches(secondLevel, f.dir) || startsServer.MatchString(f.text)
		if hasServers && !matches(builtProgram, f.dir) && !strings.Contains(raced, "/"+f.dir+"\n") {
			t.Errorf("make race leaves out %s: see tools/scripts/concurrent-packages", f.name)
		}
	}
}

func TestToolsOfCIHaveTheTagOfTheSecondLevel(t *testing.T) {
	t.Parallel()
	for target, commands := range map[string][]string{
		"lint":           {"vet -tags testall ./...", "staticcheck -tags testall,synctests "},
		"fuzz":           {"list -tags testall ", "test -tags testall "},
		"race":           {"-tags testall,synctests,quick "},
		"test-macos-all": {"test -tags testall,synctests,quick "},
	} {
		recipe := outputOf(t, "make", "--dry-run", target)
		for _, command := range commands {
			if !strings.Contains(recipe, command) {
				t.Errorf("make %s does not run %q", target, command)
			}
		}
	}

	script, err := os.ReadFile("../../.ci/run")
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"go test ./...", "target test-all", "target lint"} {
		if !regexp.MustCompile(`(?m)^ *step ".*" ` + regexp.QuoteMeta(command) + `( |$)`).Match(script) {
			t.Errorf(".ci/run does not run %q each time", command)
		}
	}
}
