// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
)

func TestPrepare(t *testing.T) {
	t.Parallel()
	docs := fstest.MapFS{
		"README.md": {Data: []byte("# Manual\n\nSee [a page](start/a.md).\n\n## Start\n\n" +
			"- [A](start/a.md): see also [B](start/b.md).\n  - [B](start/b.md): more.\n- [Changes](../CHANGELOG.md): news.\n")},
		"start/a.md":          {Data: []byte("[inside](../README.md#start), [outside](../../deploy/alerts.yml), [near](b.md)")},
		"start/b.md":          {Data: []byte("[detail](../internals/c.md#d), [here](#e), [web](https://example.com/f)")},
		"internals/README.md": {Data: []byte("- [C](c.md): for maintainers.\n")},
		"images/a.svg":        {Data: []byte("](../../x)")},
	}
	out := filepath.Join(t.TempDir(), "src")
	if err := prepare(docs, out); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(out, internals)); !os.IsNotExist(err) {
		t.Errorf("the site has the internals: %v", err)
	}
	for file, want := range map[string]string{
		"SUMMARY.md":   "# Summary\n\n- [Contents](README.md)\n\n# Start\n\n- [A](start/a.md)\n  - [B](start/b.md)\n",
		"start/b.md":   "[detail](" + repositoryURL + "docs/internals/c.md#d), [here](#e), [web](https://example.com/f)",
		"start/a.md":   "[inside](../README.md#start), [outside](" + repositoryURL + "deploy/alerts.yml), [near](b.md)",
		"images/a.svg": "](../../x)",
	} {
		got, err := os.ReadFile(filepath.Join(out, file))
		if err != nil || string(got) != want {
			t.Errorf("%s is %q, %v; want %q", file, got, err, want)
		}
	}
}
