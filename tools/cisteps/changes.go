// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"errors"
	"fmt"
	"os/exec"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// CI has no record of what has landed. So the changes of recentTime count, and at least those of recentCommits.
const (
	recentTime    = 24 * time.Hour
	recentCommits = 30
)

// changes has the number of changed lines of each file.
type changes map[string]int

// recentChanges returns the changes of the recent commits of a repository.
func recentChanges(root string, now time.Time) (changes, error) {
	shallow, err := output(root, "git", "rev-parse", "--is-shallow-repository")
	if err != nil {
		return nil, err
	}
	if strings.TrimSpace(shallow) == "true" {
		return nil, errors.New("the clone is shallow")
	}
	young, err := output(root, "git", "rev-list", "--since="+now.Add(-recentTime).Format(time.RFC3339), "HEAD")
	if err != nil {
		return nil, err
	}
	count := max(len(strings.Fields(young)), recentCommits)
	list, err := output(root, "git", "log", "-z", "--format=", "--numstat", "--no-renames", "-n", strconv.Itoa(count))
	if err != nil {
		return nil, err
	}
	found := changes{}
	for entry := range strings.SplitSeq(list, "\x00") {
		if fields := strings.SplitN(entry, "\t", 3); len(fields) == 3 {
			added, _ := strconv.Atoi(fields[0]) // A binary file has no numbers.
			removed, _ := strconv.Atoi(fields[1])
			found[fields[2]] += max(added+removed, 1)
		}
	}
	return found, nil
}

// within returns the number of changed lines in the files and folders that some patterns match.
func (c changes) within(patterns []string) (lines int) {
	for file, count := range c {
		if slices.ContainsFunc(patterns, func(pattern string) bool { return covers(pattern, file) }) {
			lines += count
		}
	}
	return lines
}

func covers(pattern, file string) bool {
	for ; file != "."; file = path.Dir(file) {
		if matches, _ := path.Match(pattern, file); matches {
			return true
		}
	}
	return false
}

// output runs a command in a folder.
func output(dir, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Stderr = &stderr
	text, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", program, args[0], err, stderr.String())
	}
	return string(text), nil
}
