// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// goPackage is a package in the output of go list.
type goPackage struct {
	ImportPath string
	Name       string
	Dir        string
	GoFiles    []string // base names, without test files
}

// listPackages returns the packages that match the patterns.
func listPackages(ctx context.Context, patterns []string) ([]goPackage, error) {
	out, err := runGo(ctx, append([]string{"list", "-json=ImportPath,Name,Dir,GoFiles"}, patterns...)...)
	if err != nil {
		return nil, err
	}
	var packages []goPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// runGo runs the go command and returns its standard output.
func runGo(ctx context.Context, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", args[0], err, &stderr)
	}
	return out, nil
}

// score counts mutants.
type score struct {
	planted  int
	tried    int // fewer than planted if the time was limited
	found    int
	timedOut int // the part of found that made a test hang
}

func (s *score) add(other score) {
	s.planted += other.planted
	s.tried += other.tried
	s.found += other.found
	s.timedOut += other.timedOut
}

func (s score) String() string {
	text := fmt.Sprintf("found %d of %d mutants (%d %%)", s.found, s.tried, 100*s.found/max(s.tried, 1))
	if s.timedOut > 0 {
		text += fmt.Sprintf(", %d of them by a timeout", s.timedOut)
	}
	if s.tried < s.planted {
		text += fmt.Sprintf("; no time for %d others", s.planted-s.tried)
	}
	return text
}

// testPackage tries the mutants of one package, and prints the survivors.
func testPackage(ctx context.Context, p goPackage, opts options, out io.Writer) (score, error) {
	mutants, sources, err := plantPackage(p, opts.files)
	if err != nil {
		return score{}, err
	}
	if opts.earlier != "" {
		mutants = slices.DeleteFunc(mutants, func(m mutant) bool { return !strings.Contains(opts.earlier, m.String()) })
	}
	if len(mutants) == 0 {
		return score{}, nil
	}

	work, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return score{}, err
	}
	defer func() { _ = os.RemoveAll(work) }()
	tests, err := buildSuite(ctx, p, sources, work, opts.tests)
	if err != nil {
		return score{}, err
	}

	// With a limit on the time, the mutants that are tried must be a fair sample. The fixed seed makes it repeatable.
	random := rand.New(rand.NewPCG(1, 1))
	random.Shuffle(len(mutants), func(i, j int) { mutants[i], mutants[j] = mutants[j], mutants[i] })

	result := score{planted: len(mutants)}
	var survivors []mutant
	began := time.Now()
	for _, m := range mutants {
		if opts.limit > 0 && time.Since(began) > opts.limit {
			break
		}
		outcome, err := tests.try(ctx, m.id)
		if err != nil {
			return score{}, err
		}
		result.tried++
		switch outcome {
		case passed:
			survivors = append(survivors, m)
		case timedOut:
			result.timedOut++
			result.found++
		case failed:
			result.found++
		}
	}

	slices.SortFunc(survivors, compareMutants)
	for _, m := range survivors {
		if tests.reaches(m.id) {
			fmt.Fprintln(out, m)
		} else {
			fmt.Fprintln(out, m, "(not reached)")
		}
	}
	return result, nil
}

// plantPackage returns the mutants of the named files, or of all files if there are no names. It also returns the
// source code with these mutants, by the path of the file that the code replaces.
func plantPackage(p goPackage, names []string) ([]mutant, map[string][]byte, error) {
	workingDir, err := os.Getwd()
	if err != nil {
		return nil, nil, err
	}
	var mutants []mutant
	sources := map[string][]byte{}
	for _, name := range p.GoFiles {
		if len(names) > 0 && !slices.Contains(names, name) {
			continue
		}
		path := filepath.Join(p.Dir, name)
		source, err := os.ReadFile(path)
		if err != nil {
			return nil, nil, err
		}
		shown, err := filepath.Rel(workingDir, path)
		if err != nil {
			return nil, nil, err
		}
		planted, mutated, err := plant(shown, source, len(mutants)+1)
		if err != nil {
			return nil, nil, err
		}
		mutants = append(mutants, planted...)
		sources[path] = mutated
	}
	return mutants, sources, nil
}
