// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package repository_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Other tests run the commands of the English pages, so equal commands in a translation work, too.
func TestTranslationsHaveTheEnglishCommands(t *testing.T) {
	t.Parallel()
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	pages, _ := filepath.Glob("../../docs/start/*.md")
	if len(pages) == 0 {
		t.Fatal("docs/start has no pages")
	}
	// In the other folders, only some pages have a translation.
	translated, _ := filepath.Glob("../../docs/zh-CN/*/*.md")
	if len(translated) == 0 {
		t.Fatal("docs/zh-CN has no pages")
	}
	for _, page := range translated {
		pages = append(pages, strings.Replace(filepath.ToSlash(page), "zh-CN/", "", 1))
	}
	slices.Sort(pages)
	pages = slices.Compact(pages)
	readme := read("../../README.zh-CN.md")
	for _, page := range pages {
		translation := "docs/zh-CN/" + filepath.Base(filepath.Dir(page)) + "/" + filepath.Base(page)
		for _, difference := range codeDifferences(read(page), read("../../"+translation)) {
			t.Errorf("%s: %s", translation, difference)
		}
		if got, want := tableRows(read("../../"+translation)), tableRows(read(page)); !slices.Equal(got, want) {
			t.Errorf("%s: its tables have %v rows, and those of the English page %v", translation, got, want)
		}
		if !strings.Contains(readme, "("+translation+")") {
			t.Errorf("README.zh-CN.md has no link to %s", translation)
		}
	}
}

func TestDifferentCommandsAreFound(t *testing.T) {
	t.Parallel()
	const english = "Run `a` with `b`:\n```sh\nc --flag   # first\nd\n```"
	for translation, differs := range map[string]bool{
		"用 `b` 运行 `a`：\n```sh\nc --flag  # 首先\nd\n```": false,
		"`a` `b`\n```sh\nc\nd\n```":                    true,
		"`a` `b`\n```sh\nd\nc --flag\n```":             true,
		"`a` `b`":                                      true,
		"`a`\n```sh\nc --flag\nd\n```":                 true,
		"`a` `b` `e`\n```sh\nc --flag\nd\n```":         true,
	} {
		if got := codeDifferences(english, translation); (len(got) > 0) != differs {
			t.Errorf("%q: differences %q, want some = %t", translation, got, differs)
		}
	}
}

func TestRowsOfTablesAreCounted(t *testing.T) {
	t.Parallel()
	const page = "| a |\n|---|\n| 1 |\n| 2 |\n\n```\n| code |\n```\n\n| b |\n|---|\n| 3 |"
	if got, want := tableRows(page), []int{2, 1}; !slices.Equal(got, want) {
		t.Errorf("rows %v, want %v", got, want)
	}
}

// tableRows returns the number of rows of each table of a page, without the two lines of its head.
func tableRows(page string) (rows []int) {
	for _, table := range tableLines.FindAllString(codeBlock.ReplaceAllString(page, "")+"\n", -1) {
		rows = append(rows, strings.Count(table, "\n")-2)
	}
	return rows
}

var (
	tableLines      = regexp.MustCompile(`(?m)(^ *\|.*\n)+`)
	inlineCode      = regexp.MustCompile("`[^`]+`")
	trailingComment = regexp.MustCompile(` {2,}# .*`)
)

// codeDifferences describes how the code of a translation differs from that of its English page. Comments at the ends of lines may be translated,
// and the code within sentences may be in another order.
func codeDifferences(english, translation string) (differences []string) {
	wantBlocks, wantInline := codeOfPage(english)
	gotBlocks, gotInline := codeOfPage(translation)
	if len(gotBlocks) != len(wantBlocks) {
		return []string{fmt.Sprintf("has %d code blocks, and the English page %d", len(gotBlocks), len(wantBlocks))}
	}
	for i, want := range wantBlocks {
		if gotBlocks[i] != want {
			differences = append(differences, fmt.Sprintf("code block %d must be\n%s", i+1, want))
		}
	}
	for _, code := range wantInline {
		if !slices.Contains(gotInline, code) {
			differences = append(differences, "lacks "+code)
		}
	}
	for _, code := range gotInline {
		if !slices.Contains(wantInline, code) {
			differences = append(differences, "has "+code+", which the English page lacks")
		}
	}
	return differences
}

// codeOfPage returns the code blocks of a Markdown page without their trailing comments, and the code within its sentences.
func codeOfPage(page string) (blocks, inline []string) {
	sentences := strings.Join(strings.Fields(codeBlock.ReplaceAllString(page, "")), " ")
	return codeBlock.FindAllString(trailingComment.ReplaceAllString(page, ""), -1), inlineCode.FindAllString(sentences, -1)
}
