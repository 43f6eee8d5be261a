// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package buildinfo

import (
	"cmp"
	_ "embed"
	"regexp"
	"runtime/debug"
	"strings"
)

// SourceVersion is the version of this source, followed by a line break. tools/package reads the same file.
//
//go:embed version.txt
var SourceVersion string

// release replaces SourceVersion if the linker sets it, see tools/package.
var release string

// archivedCommit is the commit in a source archive: git archive replaces the placeholder, see .gitattributes.
const archivedCommit = "$Format:%H$"

// pseudoVersionCommit matches the commit in a module version such as v0.0.0-20260131080000-0123456789ab.
var pseudoVersionCommit = regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`)

// Build holds the version information in the binary.
type Build struct {
	Version  string // such as 1.2.3
	Revision string // the commit, with "+dirty" when the working tree was changed; "" when unknown
	// ServerVersion is what a server reports to tools and in metrics. Most of them show no revision, so it includes the commit, as in
	// 1.2.3+0123456789ab, unless the linker has set the version.
	ServerVersion string
}

func Current() Build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return newBuild(release, revisionOf(info, archivedCommit))
}

// newBuild returns the version information for a version that the linker has set, and a revision. Both can be "".
func newBuild(linked, revision string) Build {
	version := cmp.Or(linked, strings.TrimSpace(SourceVersion))
	b := Build{Version: version, Revision: revision, ServerVersion: version}
	if linked == "" && revision != "" {
		b.ServerVersion += "+" + strings.ReplaceAll(revision, "+", ".")
	}
	return b
}

// revisionOf returns the commit of a source archive, a clone or a downloaded module, or "". The archive comes first, because it may have
// been unpacked inside of another repository.
func revisionOf(info *debug.BuildInfo, archived string) string {
	short := func(commit string) string { return commit[:min(12, len(commit))] }
	if !strings.HasPrefix(archived, "$") {
		return short(archived)
	}
	var commit, dirty string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "+dirty"
		}
	}
	if commit != "" {
		return short(commit) + dirty
	}
	if m := pseudoVersionCommit.FindStringSubmatch(info.Main.Version); m != nil {
		return m[1]
	}
	return ""
}

func (b Build) String() string {
	if b.Revision == "" {
		return b.Version
	}
	return b.Version + " (" + b.Revision + ")"
}
