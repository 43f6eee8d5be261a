// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Command site prepares the manual for mdBook, which builds the web site. Run it with make site.
//
//	site DOCS OUT
//
// The command copies the folder DOCS to the new folder OUT. It writes mdBook's navigation, SUMMARY.md, from the table
// of contents. The internals are no part of the manual, and are left out. Links to them and to other files outside the
// manual become links to the repository.
package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// repositoryURL is where a browser finds the files of the repository.
const repositoryURL = "https://github.com/goddard-mq/goddard/blob/main/"

// internals is the folder of the pages for maintainers.
const internals = "internals/"

var (
	// relativeLink matches the target of a Markdown link that is a relative path.
	relativeLink = regexp.MustCompile(`\]\(([^):#\s][^):\s]*)\)`)
	// contentsEntry matches a list item that begins with a link to a page. The groups are the item up to the end of
	// the link, and the path of the page.
	contentsEntry = regexp.MustCompile(`^( *- \[[^]]+\]\(([^)#:]+\.md)\))`)
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: site DOCS OUT")
		os.Exit(2)
	}
	if err := prepare(os.DirFS(os.Args[1]), os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "site:", err)
		os.Exit(1)
	}
}

// prepare writes the source of the web site to the folder out.
func prepare(docs fs.FS, out string) error {
	if err := os.CopyFS(out, docs); err != nil {
		return fmt.Errorf("copy the manual to %s: %w", out, err)
	}
	err := fs.WalkDir(docs, ".", func(page string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(page) != ".md" {
			return err
		}
		text, err := fs.ReadFile(docs, page)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(out, page), []byte(linkToRepository(page, string(text))), 0o644)
	})
	if err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(out, internals)); err != nil {
		return fmt.Errorf("leave out the internals: %w", err)
	}
	contents, err := fs.ReadFile(docs, "README.md")
	if err != nil {
		return fmt.Errorf("read the table of contents: %w", err)
	}
	return os.WriteFile(filepath.Join(out, "SUMMARY.md"), []byte(navigation(string(contents))), 0o644)
}

// linkToRepository returns the text of a page, with each link that leaves the manual changed to a URL.
// page is the path of the page in the manual.
func linkToRepository(page, text string) string {
	return relativeLink.ReplaceAllStringFunc(text, func(link string) string {
		target := path.Join(path.Dir(page), relativeLink.FindStringSubmatch(link)[1])
		if !strings.HasPrefix(target, "../") && !strings.HasPrefix(target, internals) {
			return link
		}
		return "](" + repositoryURL + path.Join("docs", target) + ")"
	})
}

// navigation returns SUMMARY.md for a table of contents.
// Each heading of the second level becomes a part,
// and each list item that begins with a link to a page of the manual becomes a chapter.
func navigation(contents string) string {
	var summary strings.Builder
	summary.WriteString("# Summary\n\n- [Contents](README.md)\n")
	for line := range strings.Lines(contents) {
		if title, isPart := strings.CutPrefix(line, "## "); isPart {
			summary.WriteString("\n# " + title + "\n")
		}
		entry := contentsEntry.FindStringSubmatch(line)
		if entry != nil && !strings.HasPrefix(entry[2], "../") {
			summary.WriteString(entry[1] + "\n")
		}
	}
	return summary.String()
}
