// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const shopSource = `package shop

import "errors"

const strict = true && !false

var sold int

func Sell(paid, inStock bool, ship func() error) error {
	if !paid || !inStock {
		return errors.New("refused")
	}
	sold++
	return ship()
}
`

// shopTest never sells what is out of stock, never lets shipping fail, and does not look at the counter.
const shopTest = `package shop

import "testing"

func TestSell(t *testing.T) {
	ship := func() error { return nil }
	if Sell(true, true, ship) != nil || Sell(false, true, ship) == nil {
		t.Fail()
	}
}
`

// enterShop makes a new module the working directory of the test.
func enterShop(t *testing.T, tests string) {
	t.Chdir(t.TempDir())
	write(t, "go.mod", "module shop\n\ngo 1.26\n")
	write(t, "shop.go", shopSource)
	write(t, "other.go", "package shop\n\nfunc Free(price int) bool { return price == 0 }\n")
	if tests != "" {
		write(t, "shop_test.go", tests)
	}
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func wantOutput(t *testing.T, want string, args ...string) {
	t.Helper()
	var out strings.Builder
	if err := run(t.Context(), args, &out); err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("the output is\n%swant it to end with\n%s", &out, want)
	}
}

func TestSurvivorsAreListedAndTriedAgain(t *testing.T) {
	enterShop(t, shopTest)
	report := "shop.go:10:14: dropped from ||: `!inStock` (not reached)\n" +
		"shop.go:13:2: removed: `sold++`\n" +
		"shop.go:14:9: error ignored: `ship()` (not reached)\n"
	wantOutput(t, report+"shop: found 2 of 5 mutants (40 %)\n", "-files", "shop.go", ".")

	source, err := os.ReadFile("shop.go")
	if err != nil || string(source) != shopSource {
		t.Errorf("the source has changed (%v):\n%s", err, source)
	}
	if names, _ := filepath.Glob("*"); len(names) != 4 {
		t.Errorf("the directory contains %q, want only the four files of the module", names)
	}

	write(t, "report", report)
	write(t, "shop_test.go", shopTest+"func TestStock(t *testing.T) { if Sell(true, false, nil) == nil { t.Fail() } }")
	wantOutput(t, "shop: found 1 of 3 mutants (33 %)\n", "-again", "report", ".")
}

func TestEveryMutantSurvivesWithoutTests(t *testing.T) {
	enterShop(t, "")
	wantOutput(t, "shop: found 0 of 7 mutants (0 %)\n", ".")
}

func TestMutantThatHangsIsFound(t *testing.T) {
	enterShop(t, "package shop\nimport \"testing\"\nfunc TestFree(*testing.T) { for !Free(0) {} }")
	wantOutput(t, "shop: found 1 of 2 mutants (50 %), 1 of them by a timeout\n", "-files", "other.go", ".")
}

func TestErrors(t *testing.T) {
	enterShop(t, "package shop\nimport \"testing\"\nfunc TestBroken(t *testing.T) { t.Fail() }")
	for line, want := range map[string]string{
		"":                   "name at least one package",
		".":                  "TestBroken fails without a mutant",
		"./missing":          "go list",
		"-files typo.go .":   "none of the packages has the source file typo.go",
		"-run ( .":           "-run",
		"-again missing .":   "-again",
		"-again shop.go ./.": "there is no mutant to try",
	} {
		err := run(t.Context(), strings.Fields(line), new(strings.Builder))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("mutants %s: got %v, want an error with %q", line, err, want)
		}
	}
}
