// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package repository_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// Every relative link in a Markdown file leads to a file and a heading that exist, and so does every path of the repository in backticks.
// The same holds for the pages that other files name: messages, comments, alert rules and the console.
func TestCitationsInDocumentation(t *testing.T) {
	t.Parallel()
	tree := readTree(t, os.DirFS("../.."))
	if len(tree.pages) < 20 {
		t.Fatalf("only %d pages found", len(tree.pages))
	}
	for _, fault := range tree.brokenCitations() {
		t.Error(fault)
	}
	for page := range tree.pages {
		folder := "docs/"
		if strings.HasPrefix(page, "docs/internals/") {
			folder = "docs/internals/"
		}
		name, ok := strings.CutPrefix(page, folder)
		if ok && name != "README.md" && !strings.Contains(tree.pages[folder+"README.md"], "("+name+")") {
			t.Errorf("the table of contents, %sREADME.md, lacks %s", folder, page)
		}
		if forUsers.MatchString(page) && page != deviationsPage && strings.Contains(tree.pages[page], "internals/") {
			t.Errorf("%s sends users to the internals: say the fact in place", page)
		}
	}
}

// forUsers matches the pages that must do without the internals.
var forUsers = regexp.MustCompile(`^docs/(zh-CN/)?(README|start/|develop/|operate/|rocketmq/|reference/known-limits)`)

// deviationsPage is the index of all differences from RocketMQ, so it leads on to the rare ones in the internals.
const deviationsPage = "docs/rocketmq/deviations.md"

func TestBrokenMentionsAreFound(t *testing.T) {
	t.Parallel()
	faults := readTree(t, fstest.MapFS{
		"docs/page.md":      {Data: []byte("# Title\n")},
		"deploy/alerts.yml": {Data: []byte("See docs/page.md#title, docs/page.md#gone and docs/gone.md.")},
	}).brokenCitations()
	want := []string{"deploy/alerts.yml names docs/gone.md, which does not exist", "deploy/alerts.yml names docs/page.md#gone, which does not exist"}
	if !slices.Equal(faults, want) {
		t.Errorf("faults %q, want %q", faults, want)
	}
}

func TestBrokenCitationsAreFound(t *testing.T) {
	t.Parallel()
	for text, broken := range map[string]bool{
		"[a](other.md) [b](other.md#a-tls-key-for-it) [c](#title) [d](../internal) [e](https://example.com/x)": false,
		"`internal/store/log.go` `store/log.go` `log.go` `internal/store` `config/topics.json` `net/http`":     false,
		"```\n[a](gone.md)\n```": false,
		"[a](gone.md)":           true,
		"![a](images/gone.svg)":  true,
		"[a](other.md#gone)":     true,
		"[a](#gone)":             true,
		"`internal/gone`":        true,
		"`store/gone.go`":        true,
		"`broker/log.go`":        true,
		"`gone.go`":              true,
	} {
		faults := readTree(t, fstest.MapFS{
			"docs/page.md":          {Data: []byte("# Title\n" + text)},
			"docs/other.md":         {Data: []byte("## A `TLS` key, for it\n")},
			"internal/store/log.go": {},
		}).brokenCitations()
		if (len(faults) > 0) != broken {
			t.Errorf("%s: faults %q, want broken = %t", text, faults, broken)
		}
	}
}

var (
	codeBlock     = regexp.MustCompile("(?s)```.*?```")
	link          = regexp.MustCompile(`\]\(([^):\s]+)\)`) // without a colon, so no URLs
	heading       = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	notAnchor     = regexp.MustCompile(`[^\pL\pN_ -]`)
	mentionedPage = regexp.MustCompile(`docs/[\w/-]+\.md(#[\w-]+)?`)
	// notShown matches the files whose text no user sees: tests, their data, and build results.
	notShown = regexp.MustCompile(`_test\.go$|/testdata/|\.(jar|png|test)$|^goddard$`)
	// citedPath matches a path that begins at the root of the repository, or the end of the path of a source file or page. Other paths may be
	// those of a data directory.
	citedPath = regexp.MustCompile("`((?:\\.ci|client|cmd|deploy|docs|examples|internal|test|tools)(?:/[\\w.-]*\\w)+|\\w[\\w./-]*\\.(?:go|md))/?`")
)

// sourceTree has the paths of all files and directories, and the text of the Markdown files without their code blocks.
type sourceTree struct {
	paths    []string
	pages    map[string]string
	mentions map[string][]string // by file that is no Markdown: the pages that it names
}

func readTree(t *testing.T, root fs.FS) sourceTree {
	t.Helper()
	tree := sourceTree{pages: map[string]string{}, mentions: map[string][]string{}}
	notSource := []string{".git", "bin", "dist", "goddard-data", "node_modules", "target", "venv", ".venv"}
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && slices.Contains(notSource, entry.Name()) {
			return fs.SkipDir
		}
		tree.paths = append(tree.paths, name)
		isPage := path.Ext(name) == ".md"
		if !entry.Type().IsRegular() || !isPage && notShown.MatchString(name) {
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if isPage {
			tree.pages[name] = codeBlock.ReplaceAllString(string(text), "")
		} else if bytes.Contains(text, []byte(".md")) {
			tree.mentions[name] = mentionedPage.FindAllString(string(text), -1)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

func (s sourceTree) brokenCitations() (faults []string) {
	for page, text := range s.pages {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if !s.hasTarget(page, m[1]) {
				faults = append(faults, fmt.Sprintf("%s links to %s, which does not exist", page, m[1]))
			}
		}
		for _, m := range citedPath.FindAllStringSubmatch(text, -1) {
			if !slices.ContainsFunc(s.paths, func(p string) bool { return strings.HasSuffix("/"+p, "/"+m[1]) }) {
				faults = append(faults, fmt.Sprintf("%s cites %s, which does not exist", page, m[1]))
			}
		}
	}
	for file, targets := range s.mentions {
		for _, target := range targets {
			if !s.hasTarget("README.md", target) {
				faults = append(faults, fmt.Sprintf("%s names %s, which does not exist", file, target))
			}
		}
	}
	slices.Sort(faults)
	return slices.Compact(faults)
}

// hasTarget reports whether the file and the heading of a link in a page exist.
func (s sourceTree) hasTarget(page, target string) bool {
	file, anchor, _ := strings.Cut(target, "#")
	if file != "" {
		page = path.Join(path.Dir(page), file)
	}
	text, isPage := s.pages[page]
	if anchor == "" || !isPage {
		return slices.Contains(s.paths, page)
	}
	return slices.ContainsFunc(heading.FindAllStringSubmatch(text, -1), func(m []string) bool {
		return anchor == strings.ReplaceAll(notAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
	})
}
