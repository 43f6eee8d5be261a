// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

// This file measures Goddard next to RocketMQ's Java server. All sides of a contest stay started, and take turns.

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// contest is a set of servers that get the same loads.
type contest struct {
	table   string // is the name for -tables. Several contests can share it.
	variant string // tells those contests apart
	sides   []side
	prepare string        // is a script that creates the topics and groups, or ""
	warmUp  time.Duration // of Java, for all loads together. Goddard gets a tenth.
	loads   []workload
}

// side is one or several servers of a kind.
type side struct {
	name  string
	java  bool
	start func(s *server) error
}

// workload is a row of a table.
type workload struct {
	name string
	run  func(s *server, length time.Duration) (report, error)
}

// errNotOffered is returned by a load that does not apply to a side.
var errNotOffered = errors.New("the side does not offer this")

// referee holds the arguments of "compare java".
type referee struct {
	bin, oracle, old string
	rounds           int
	round, warmUp    time.Duration
}

func againstJava(ctx context.Context, args []string) error {
	r := new(referee)
	flags := flag.NewFlagSet("compare java", flag.ExitOnError)
	flags.StringVar(&r.bin, "bin", "bin", "`directory` with the programs goddard and grpcload")
	flags.StringVar(&r.oracle, "oracle", "test/oracle/oracle", "`script` that starts the Java server")
	flags.StringVar(&r.old, "old", "", "measure this Goddard `program` instead of Java")
	flags.IntVar(&r.rounds, "rounds", 3, "rounds for each load; each figure is their median")
	flags.DurationVar(&r.round, "round", 2*time.Second, "length of a round")
	flags.DurationVar(&r.warmUp, "warm-up", 0, "load for Java before the first round (default: depends on the table)")
	names := flags.String("tables", "", "tables to measure, separated by commas (default: all)")
	_ = flags.Parse(args) // exits after an error
	if flags.NArg() > 0 || r.rounds < 1 || r.round < 100*time.Millisecond {
		return errors.New("want only flags, and at least one round of at least 100ms; see -help")
	}
	chosen, err := chooseContests(*names)
	if err != nil {
		return err
	}
	for _, path := range []*string{&r.bin, &r.oracle, &r.old} {
		if *path == "" {
			continue
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	fmt.Print("| Table | Load | Server | Msgs/s | Server CPU us | p99 ms | p99.9 ms | Failed |\n|---|---|---|---|---|---|---|---|\n")
	for _, c := range chosen {
		if err := r.hold(ctx, c); err != nil {
			return fmt.Errorf("%s %s: %w", c.table, c.variant, err)
		}
	}
	return nil
}

// chooseContests returns the contests of the named tables. Without names, it returns all.
func chooseContests(names string) ([]contest, error) {
	if names == "" {
		return contests, nil
	}
	var known []string
	for _, c := range contests {
		known = append(known, c.table)
	}
	wanted := strings.Split(names, ",")
	for _, name := range wanted {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("-tables: %q is none of %s", name, strings.Join(slices.Compact(known), ", "))
		}
	}
	return slices.DeleteFunc(slices.Clone(contests), func(c contest) bool { return !slices.Contains(wanted, c.table) }), nil
}

// entrant is a side whose servers run.
type entrant struct {
	side
	*server
}

// entrants returns the sides of a contest, without their servers' clusters. With -old, that program takes Java's place.
func (r *referee) entrants(c contest) (all []entrant) {
	for _, s := range c.sides {
		if r.old != "" && s.java {
			continue
		}
		all = append(all, entrant{s, &server{program: filepath.Join(r.bin, "goddard"), oracle: r.oracle}})
		if r.old != "" {
			s.name += ", old"
			all = append(all, entrant{s, &server{program: r.old, oracle: r.oracle}})
		}
	}
	return all
}

// hold starts the sides of a contest, and prints a row for each load and side.
func (r *referee) hold(ctx context.Context, c contest) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	entrants := r.entrants(c)
	for i, e := range entrants {
		hosts, err := newCluster(&options{bin: r.bin}, system{ports: serverPorts, subnet: 2 + i}, fail)
		if err != nil {
			return err
		}
		defer hosts.stop()
		e.server.cluster = hosts
		e.ctx = ctx
		if err := r.ready(c, e); err != nil {
			return fmt.Errorf("prepare %s: %w", e.name, cmp.Or(context.Cause(ctx), err))
		}
	}
	for _, l := range c.loads {
		if err := r.measure(c, l, entrants); err != nil {
			return fmt.Errorf("%s: %w", l.name, cmp.Or(context.Cause(ctx), err))
		}
	}
	return nil
}

// ready starts the servers of a side, and warms them up.
func (r *referee) ready(c contest, e entrant) error {
	if err := e.start(e.server); err != nil {
		return err
	}
	if _, err := e.run(c.prepare); err != nil {
		return err
	}
	length := cmp.Or(r.warmUp, c.warmUp) / time.Duration(len(c.loads))
	if !e.java {
		length /= 10
	}
	for _, l := range c.loads {
		if _, err := l.run(e.server, max(length, r.round)); err != nil && !errors.Is(err, errNotOffered) {
			return fmt.Errorf("%s: %w", l.name, err)
		}
	}
	return nil
}

// measure lets the sides take turns at a load, and prints their rows.
func (r *referee) measure(c contest, l workload, entrants []entrant) error {
	rounds := make([][]figures, len(entrants))
	failed := make([]int, len(entrants))
	for round := range r.rounds {
		for n := range entrants {
			i := (n + round) % len(entrants)
			f, failures, err := entrants[i].turn(l, r.round)
			if errors.Is(err, errNotOffered) {
				continue
			}
			if err != nil {
				return fmt.Errorf("%s: %w", entrants[i].name, err)
			}
			log.Printf("%s, %s: %.2f us, %.0f/s", l.name, entrants[i].name, f.serverCPU, f.rate)
			rounds[i] = append(rounds[i], f)
			failed[i] += failures
		}
	}
	for i, all := range rounds {
		if len(all) == 0 {
			continue
		}
		f := medians(all)
		fmt.Printf("| %s | %s | %s | %.0f | %.1f | %s | %s | %d |\n", strings.TrimSpace(c.table+" "+c.variant), l.name,
			entrants[i].name, f.rate, f.serverCPU, latencyText(f.p99), latencyText(f.p999), failed[i])
	}
	return nil
}

// latencyText returns "" for a latency that the load does not report.
func latencyText(ms float64) string {
	if ms == 0 {
		return ""
	}
	return fmt.Sprintf("%.1f", ms)
}

// turn runs a load once.
func (s *server) turn(l workload, length time.Duration) (f figures, failed int, err error) {
	if err := s.syncDisk(); err != nil {
		return f, 0, err
	}
	before, _ := s.cpu()
	got, err := l.run(s, length)
	if err != nil {
		return f, 0, err
	}
	if got.count == 0 {
		return f, 0, errors.New("the load has moved no message")
	}
	time.Sleep(settleTime)
	after, _ := s.cpu()
	f = figures{rate: got.rate, p99: got.p99, p999: got.p999, serverCPU: (after - before) * 1e6 / float64(got.count)}
	return f, got.failed, nil
}
