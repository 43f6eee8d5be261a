// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// switchSource is the code that turns a mutant on.
//
//go:embed switch.go.txt
var switchSource string

// With a mutant, a test counts as hanging after timeoutFactor times its usual duration, plus timeoutMargin.
const (
	timeoutFactor = 4
	timeoutMargin = 2 * time.Second
)

// outcome is the result of running tests.
type outcome int

const (
	passed outcome = iota
	failed
	timedOut
)

// suite is the compiled test program of a package, with all mutants in it.
type suite struct {
	program string
	dir     string // of the package; the tests run there, as with go test
	work    string // temporary directory
	tests   []test // the fastest first
}

// test is a top-level test function, and what it did when no mutant was turned on.
type test struct {
	name     string
	duration time.Duration
	reached  map[int]bool // ids of the mutants that would have changed a value
}

// buildSuite compiles the tests of a package with the mutated sources. It then runs each test that matches the
// pattern once without a mutant, to learn which mutants the test can find.
func buildSuite(ctx context.Context, p goPackage, sources map[string][]byte, work, pattern string) (*suite, error) {
	s := &suite{program: filepath.Join(work, "mutants.test"), dir: p.Dir, work: work}
	overlay, err := writeOverlay(p, sources, work)
	if err != nil {
		return nil, err
	}
	if _, err := runGo(ctx, "test", "-c", "-vet=off", "-overlay", overlay, "-o", s.program, p.ImportPath); err != nil {
		return nil, err
	}
	if _, err := os.Stat(s.program); errors.Is(err, fs.ErrNotExist) {
		return s, nil // the package has no tests, so every mutant survives
	}
	_, names, err := s.execute(ctx, time.Minute, "MUTANT_ID=0", "-test.list", pattern)
	if err != nil {
		return nil, err
	}
	for name := range strings.FieldsSeq(names) {
		if strings.HasPrefix(name, "Benchmark") {
			continue
		}
		t, err := s.measure(ctx, name)
		if err != nil {
			return nil, err
		}
		s.tests = append(s.tests, t)
	}
	slices.SortFunc(s.tests, func(a, b test) int { return cmp.Compare(a.duration, b.duration) })
	return s, nil
}

// writeOverlay writes the mutated sources and the switch to work, and returns the file for the flag -overlay.
func writeOverlay(p goPackage, sources map[string][]byte, work string) (string, error) {
	sources[filepath.Join(p.Dir, "mutant_switch.go")] = []byte(strings.Replace(switchSource, "PACKAGE", p.Name, 1))
	replacements := map[string]string{}
	for path, source := range sources {
		replacements[path] = filepath.Join(work, filepath.Base(path))
		if err := os.WriteFile(replacements[path], source, 0o600); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replacements})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(work, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o600)
}

// measure runs one test without a mutant. The test must pass.
func (s *suite) measure(ctx context.Context, name string) (test, error) {
	log := filepath.Join(s.work, "reached")
	if err := os.WriteFile(log, nil, 0o600); err != nil {
		return test{}, err
	}
	began := time.Now()
	result, output, err := s.execute(ctx, 10*time.Minute, "MUTANT_LOG="+log, "-test.run", "^"+name+"$")
	if err != nil {
		return test{}, err
	}
	if result != passed {
		return test{}, fmt.Errorf("%s fails without a mutant; repair it, or leave it out with -run:\n%s", name, output)
	}
	t := test{name: name, duration: time.Since(began), reached: map[int]bool{}}
	ids, err := os.ReadFile(log)
	if err != nil {
		return test{}, err
	}
	for field := range strings.FieldsSeq(string(ids)) {
		id, err := strconv.Atoi(field)
		if err != nil {
			return test{}, fmt.Errorf("read the mutants that %s reaches: %w", name, err)
		}
		t.reached[id] = true
	}
	return t, nil
}

// reaches reports whether a mutant changes a value in any test.
func (s *suite) reaches(id int) bool {
	return slices.ContainsFunc(s.tests, func(t test) bool { return t.reached[id] })
}

// try turns a mutant on, and runs the tests that reach it until one of them does not pass.
func (s *suite) try(ctx context.Context, id int) (outcome, error) {
	for _, t := range s.tests {
		if !t.reached[id] {
			continue
		}
		timeout := timeoutFactor*t.duration + timeoutMargin
		setting := fmt.Sprint("MUTANT_ID=", id)
		result, _, err := s.execute(ctx, timeout, setting, "-test.failfast", "-test.run", "^"+t.name+"$")
		if err != nil || result != passed {
			return result, err
		}
	}
	return passed, nil
}

// execute runs the test program with one more environment variable, and returns its outcome and its output. The error
// is not nil if the program could not run, or if ctx has ended.
func (s *suite) execute(
	ctx context.Context, timeout time.Duration, setting string, args ...string,
) (outcome, string, error) {
	// A test that panics or is killed does not remove its temporary files.
	temp, err := os.MkdirTemp(s.work, "")
	if err != nil {
		return failed, "", err
	}
	defer func() { _ = os.RemoveAll(temp) }()

	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := exec.CommandContext(limited, s.program, args...)
	cmd.Dir = s.dir
	cmd.Env = append(cmd.Environ(), setting, "TMPDIR="+temp)
	cmd.WaitDelay = time.Second // a child process of the test may keep the output open
	output, err := cmd.CombinedOutput()
	_, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case ctx.Err() != nil:
		return failed, "", ctx.Err()
	case err == nil:
		return passed, string(output), nil
	case limited.Err() != nil:
		return timedOut, string(output), nil
	case exited:
		return failed, string(output), nil
	}
	return failed, "", fmt.Errorf("run the tests: %w", err)
}
