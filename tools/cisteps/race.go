// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"path"
	"slices"
	"strings"
	"time"
)

const (
	raceTarget = "race"
	// A package takes about packageTime under the race detector. One in test/ has whole servers, and takes serversTime.
	packageTime = 10 * time.Second
	serversTime = 4 * time.Minute
	// batchTime is the duration up to which packages run in one command, and so beside each other.
	batchTime = 8 * time.Minute
	// importShare is how many times less a change counts in a package that is only imported.
	importShare = 10
)

// raceSteps returns a step for each package, which is given as a folder. A change affects a package if its tests are
// built from the changed package.
func raceSteps(root string, folders []string, changed changes) (steps []step, err error) {
	if len(folders) == 0 {
		return nil, nil
	}
	const format = `{{if and (eq .Name "main") (not .ForTest)}}{{.Module.Path}}|{{.ImportPath}}|{{join .Deps "|"}}{{end}}`
	list, err := output(root, "go", append([]string{"list", "-test", "-tags", "testall,synctests,quick", "-f", format}, folders...)...)
	if err != nil {
		return nil, err
	}
	byFolder := map[string]int{}
	for file, lines := range changed {
		folder, _, _ := strings.Cut(path.Dir(file), "/testdata")
		byFolder[folder] += lines
	}
	for line := range strings.Lines(list) {
		names := strings.Split(strings.TrimSpace(line), "|")
		module := names[0] + "/"
		folder, isTest := strings.CutSuffix(strings.TrimPrefix(names[1], module), ".test")
		if !isTest {
			continue
		}
		imported := changed["go.mod"]
		for _, name := range names[2:] {
			name, _, _ = strings.Cut(name, " ") // A package that is compiled again for a test has a remark.
			if other, ours := strings.CutPrefix(name, module); ours && other != folder {
				imported += byFolder[other]
			}
		}
		s := step{target: raceTarget, track: "alone", duration: packageTime, packages: []string{"./" + folder}}
		s.weight = byFolder[folder] + (imported+importShare-1)/importShare
		if strings.HasPrefix(folder, "test/") {
			s.duration = serversTime
		}
		steps = append(steps, s)
	}
	return steps, nil
}

// joinRaces adds each package to the last command of the race detector, as long as that stays within batchTime.
func joinRaces(steps []step) (joined []step) {
	last := -1
	for _, s := range steps {
		switch {
		case s.target != raceTarget:
			joined = append(joined, s)
		case last >= 0 && joined[last].track == s.track && joined[last].duration+s.duration <= batchTime:
			joined[last].packages = slices.Concat(joined[last].packages, s.packages)
			joined[last].duration += s.duration
		default:
			last = len(joined)
			joined = append(joined, s)
		}
	}
	return joined
}
