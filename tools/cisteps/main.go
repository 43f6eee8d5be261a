// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Command cisteps chooses the steps of CI by what has changed. It runs in the root of the repository.
//
//	cisteps [-all] PACKAGE...
//
// The steps are those of .ci/steps, and the race detector in the given packages. The command prints one line for each:
//
//	TRACK MINUTES TARGET [PACKAGE...]
//
// The steps that recent changes touch come first, beginning with the most affected one. A third of the others follows,
// chosen by the date. The rest has the track "later", unless -all is given.
package main

import (
	"flag"
	"fmt"
	"os"
	"time"
)

func main() {
	all := flag.Bool("all", false, "choose all steps")
	flag.Parse()
	if err := run(*all, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "cisteps:", err)
		os.Exit(1)
	}
}

func run(all bool, raced []string) error {
	text, err := os.ReadFile(".ci/steps")
	if err != nil {
		return err
	}
	steps, err := parseSteps(string(text))
	if err != nil {
		return fmt.Errorf(".ci/steps: %w", err)
	}
	now := time.Now()
	changed, err := recentChanges(".", now)
	if err != nil {
		fmt.Fprintf(os.Stderr, "cisteps: all steps are chosen, because the changes are unknown: %v\n", err)
		all = true
	}
	for i := range steps {
		steps[i].weight = changed.within(steps[i].paths)
	}
	races, err := raceSteps(".", raced, changed)
	if err != nil {
		return err
	}
	for _, s := range joinRaces(choose(append(steps, races...), now, all)) {
		fmt.Println(s)
	}
	return nil
}
