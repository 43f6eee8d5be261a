// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Command mutants plants mistakes in Go packages, and lists the mistakes that the tests of the same package do not
// find. This is called mutation testing. A planted mistake is a mutant, and a mutant that no test finds is a survivor.
//
//	mutants [flags] PACKAGE...
//
// The source files are not changed. The command compiles the tests of a package once, with an overlay that contains
// all mutants (plant.go). An environment variable then turns on one mutant for each run of the tests (suite.go).
//
// See tools/README.md for the kinds of mutants, and for what to do about a survivor.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"time"
)

// options holds the values of the flags.
type options struct {
	files   []string      // base names of the files to mutate; empty means all files
	tests   string        // regular expression for the names of the tests to run
	limit   time.Duration // for the mutants of one package; 0 means no limit
	earlier string        // output of an earlier run, whose survivors are tried again; empty means all mutants
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

// run executes a command line. Survivors are not an error.
func run(ctx context.Context, args []string, out io.Writer) error {
	opts, patterns, err := parseFlags(args)
	if err != nil {
		return err
	}
	packages, err := listPackages(ctx, patterns)
	if err != nil {
		return err
	}
	for _, name := range opts.files {
		hasFile := func(p goPackage) bool { return slices.Contains(p.GoFiles, name) }
		if !slices.ContainsFunc(packages, hasFile) {
			return fmt.Errorf("none of the packages has the source file %s: name files without their directory", name)
		}
	}
	var total score
	for _, p := range packages {
		result, err := testPackage(ctx, p, opts, out)
		if err != nil {
			return fmt.Errorf("%s: %w", p.ImportPath, err)
		}
		if result.planted > 0 {
			fmt.Fprintf(out, "%s: %s\n", p.ImportPath, result)
		}
		total.add(result)
	}
	if total.planted == 0 {
		return errors.New("there is no mutant to try: check the packages, -files and -again")
	}
	if len(packages) > 1 {
		fmt.Fprintf(out, "total: %s\n", total)
	}
	return nil
}

// parseFlags returns the options and the package patterns of a command line.
func parseFlags(args []string) (opts options, patterns []string, err error) {
	flags := flag.NewFlagSet("mutants", flag.ContinueOnError)
	files := flags.String("files", "", "mutate only the files with these `names`, such as \"gate.go guard.go\"")
	flags.StringVar(&opts.tests, "run", ".", "run only the tests that match this `regexp`")
	flags.DurationVar(&opts.limit, "time", 0, "try a random sample of each package's mutants for this `duration`")
	again := flags.String("again", "", "try only the survivors in this `file`, the output of an earlier run")
	if err := flags.Parse(args); err != nil {
		return opts, nil, err
	}
	if flags.NArg() == 0 {
		return opts, nil, errors.New("name at least one package, such as ./internal/access/router")
	}
	if _, err := regexp.Compile(opts.tests); err != nil {
		return opts, nil, fmt.Errorf("-run: %w", err)
	}
	opts.files = strings.Fields(strings.ReplaceAll(*files, ",", " "))
	if *again != "" {
		text, err := os.ReadFile(*again)
		if err != nil {
			return opts, nil, fmt.Errorf("-again: %w", err)
		}
		if len(text) == 0 {
			return opts, nil, fmt.Errorf("-again: %s is empty; write the new output to another file", *again)
		}
		opts.earlier = string(text)
	}
	return opts, flags.Args(), nil
}
