// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"regexp"
	"strings"
	"time"
)

var (
	// described matches the output of git describe: a version, and the number of commits since its tag.
	described = regexp.MustCompile(`^v?(\d+(?:\.\d+)+)(?:-(.+?))??(?:-(\d+)-g([0-9a-f]+))?(-dirty)?(?:\+(.+))?$`)
	notDebian = regexp.MustCompile(`[^A-Za-z0-9.]`)
)

// sortableTime is the layout of the time of a commit in a version.
const sortableTime = "20060102150405"

// exactVersion returns the version that was asked for, or that of the source with time and commit, so that the package of a later commit
// is an upgrade.
func (r *release) exactVersion() string {
	if r.commit == "" {
		return r.version
	}
	return r.version + "+git" + r.time.Format(sortableTime) + "." + r.commit
}

// debianVersion returns a version that dpkg sorts in the order of the releases (Debian Policy 5.6.12). A candidate sorts below its
// release, a later commit above it, and a commit without any tag below all releases, by its time.
func debianVersion(version string, commit time.Time) string {
	clean := func(text string) string { return notDebian.ReplaceAllString(text, ".") }
	m := described.FindStringSubmatch(version)
	if m == nil {
		return "0.0.0~git" + commit.UTC().Format(sortableTime) + "." + clean(version)
	}
	result := m[1]
	if m[2] != "" {
		result += "~" + clean(m[2])
	}
	if m[3] != "" {
		result += "+git" + m[3] + "." + m[4]
	}
	if m[6] != "" {
		result += "+" + clean(m[6])
	}
	if m[5] != "" {
		result += "+dirty"
	}
	return result
}

// goVersion returns the number of a Go release, without the experiments that can follow it: 1.26.1 for "go1.26.1-X:jsonv2".
func goVersion(release string) string {
	if end := strings.IndexAny(release, " -"); end >= 0 {
		release = release[:end]
	}
	return strings.TrimPrefix(release, "go")
}
