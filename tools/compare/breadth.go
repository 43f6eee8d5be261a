// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

// This file measures cells. A cell is one kind of work on one or three servers. Its reference is the cell that does similar
// work by the plainest path, so a high ratio shows a feature that is slower than it should be.

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// step does some work on a server, and returns the number of messages or other units.
type step func(s *server) (count int, err error)

type cell struct {
	name, reference string
	load            step
	before          step // runs before each round, and is not measured; it may be nil
}

// setup is a state of a server, with the cells that need it.
type setup struct {
	flags   []string
	cluster bool          // selects three servers, each with a replica of three broker groups
	delay   time.Duration // is added to each direction of all links of a cluster
	prepare []step
	cells   []cell
}

// survey holds the arguments of "compare breadth", and its results.
type survey struct {
	bin, profiles string
	programs      []string // holds the program to measure, and optionally an older one
	rounds        int
	results       map[string][]figures // holds the medians of each cell, by program
}

func breadth(ctx context.Context, args []string) error {
	v := &survey{results: map[string][]figures{}}
	flags := flag.NewFlagSet("compare breadth", flag.ExitOnError)
	flags.StringVar(&v.bin, "bin", "bin", "`directory` with the programs goddard and grpcload")
	flags.StringVar(&v.profiles, "profiles", "", "also write a CPU profile of each cell into this `directory`")
	flags.IntVar(&v.rounds, "rounds", 3, "rounds for each cell; each figure is their median")
	old := flags.String("old", "", "also measure this Goddard `program`, in alternating rounds")
	names := flags.String("cells", "", "cells to measure with their references, separated by commas; * stands for any text (default: all)")
	_ = flags.Parse(args) // exits after an error
	if flags.NArg() > 0 || v.rounds < 1 {
		return errors.New("want only flags, and at least one round; see -help")
	}
	chosen, err := choose(setups, *names)
	if err != nil {
		return err
	}
	if v.bin, err = filepath.Abs(v.bin); err != nil {
		return err
	}
	v.programs = []string{filepath.Join(v.bin, "goddard")}
	if *old != "" {
		program, err := filepath.Abs(*old)
		if err != nil {
			return err
		}
		v.programs = append(v.programs, program)
	}
	for _, u := range chosen {
		if failure := v.measure(ctx, u); failure != nil {
			err = errors.Join(err, failure)
		}
	}
	fmt.Print(v.table(chosen))
	return err
}

// choose returns the setups with only the named cells and their references. Without names, it returns all.
func choose(all []setup, names string) (chosen []setup, err error) {
	var known, wanted []string
	patterns := strings.Split(names, ",")
	for _, u := range all {
		for _, c := range u.cells {
			known = append(known, c.name)
			if names == "" || slices.ContainsFunc(patterns, func(p string) bool { return matches(p, c.name) }) {
				wanted = append(wanted, c.name, c.reference)
			}
		}
	}
	for _, pattern := range patterns {
		if names != "" && !slices.ContainsFunc(known, func(name string) bool { return matches(pattern, name) }) {
			return nil, fmt.Errorf("-cells: %q is none of %s", pattern, strings.Join(known, ", "))
		}
	}
	for _, u := range all {
		u.cells = slices.DeleteFunc(slices.Clone(u.cells), func(c cell) bool { return !slices.Contains(wanted, c.name) })
		if len(u.cells) > 0 {
			chosen = append(chosen, u)
		}
	}
	return chosen, nil
}

// matches reports whether a pattern such as "*@far" selects a name. An invalid pattern selects none.
func matches(pattern, name string) bool {
	ok, _ := filepath.Match(pattern, name)
	return ok
}

// measure starts the servers of each program, and measures the cells of a setup.
func (v *survey) measure(ctx context.Context, u setup) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var servers []*server
	for i, program := range v.programs {
		c, err := newCluster(&options{bin: v.bin}, system{ports: serverPorts, subnet: 2 + i}, fail)
		if err != nil {
			return err
		}
		defer c.stop()
		s := &server{cluster: c, ctx: ctx, program: program}
		if err := s.setUp(u); err != nil {
			return fmt.Errorf("prepare %s for %s: %w", program, u.cells[0].name, cmp.Or(context.Cause(ctx), err))
		}
		servers = append(servers, s)
	}
	for _, c := range u.cells {
		if err := v.measureCell(c, servers); err != nil {
			return fmt.Errorf("%s: %w", c.name, cmp.Or(context.Cause(ctx), err))
		}
	}
	return nil
}

// measureCell lets the servers take turns. Only the older program may fail, because it may lack the feature.
func (v *survey) measureCell(c cell, servers []*server) error {
	rounds := make([][]figures, len(servers))
	for round := range v.rounds {
		for n := range servers {
			i := (n + round) % len(servers)
			f, err := servers[i].round(c)
			switch {
			case err == nil:
				log.Printf("%s, %s: %.2f us, %.0f/s", c.name, servers[i].program, f.serverCPU, f.rate)
				rounds[i] = append(rounds[i], f)
			case i == 0:
				return err
			default:
				log.Printf("%s, %s: %v", c.name, servers[i].program, err)
			}
		}
	}
	for _, all := range rounds {
		if len(all) > 0 {
			v.results[c.name] = append(v.results[c.name], medians(all))
		}
	}
	if v.profiles == "" {
		return nil
	}
	return servers[0].profile(c, filepath.Join(v.profiles, c.name+".pprof"))
}

// round runs the load of a cell once.
func (s *server) round(c cell) (figures, error) {
	s.rounds++
	if c.before != nil {
		if _, err := c.before(s); err != nil {
			return figures{}, err
		}
	}
	before, _ := s.cpu()
	began := time.Now()
	count, err := c.load(s)
	s.took = time.Since(began)
	if err != nil || count == 0 {
		return figures{}, cmp.Or(err, errors.New("the load has moved no message"))
	}
	time.Sleep(settleTime)
	after, _ := s.cpu()
	return figures{rate: float64(count) / s.took.Seconds(), serverCPU: (after - before) * 1e6 / float64(count)}, nil
}

// profile repeats a cell while the server records a profile.
func (s *server) profile(c cell, path string) error {
	seconds := max(3, int(s.took.Seconds()))
	done := make(chan error, 1)
	go func() {
		data, err := s.request("GET", fmt.Sprint("/debug/pprof/profile?seconds=", seconds), nil)
		if err == nil {
			err = os.WriteFile(path, data, 0o644)
		}
		done <- err
	}()
	for len(done) == 0 {
		if _, err := s.round(c); err != nil {
			return err
		}
	}
	return <-done
}

// table returns the results in Markdown.
func (v *survey) table(chosen []setup) string {
	var text strings.Builder
	text.WriteString("| Cell | Server CPU us | Per second | Reference | CPU to reference | Rate to reference | CPU to old | Rate to old |\n")
	text.WriteString("|---|---|---|---|---|---|---|---|\n")
	for _, u := range chosen {
		for _, c := range u.cells {
			own := v.results[c.name]
			if len(own) == 0 {
				continue
			}
			fmt.Fprintf(&text, "| %s | %.2f | %.0f | %s | %s | %s |\n",
				c.name, own[0].serverCPU, own[0].rate, c.reference, ratios(own[0], v.results[c.reference]), ratios(own[0], own[1:]))
		}
	}
	return text.String()
}

// ratios returns the two columns that compare a result with the first of some others. They are empty without one.
func ratios(own figures, others []figures) string {
	if len(others) == 0 {
		return " | "
	}
	return fmt.Sprintf("%.2f | %.2f", own.serverCPU/others[0].serverCPU, own.rate/others[0].rate)
}
