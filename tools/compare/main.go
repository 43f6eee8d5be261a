// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Command compare measures Goddard, Kafka and NATS JetStream under the same load, and draws latency against rate. make compare installs the
// servers and runs it; -help lists the arguments. It needs Linux, and an otherwise idle machine.
//
// Each system has three servers on loopback, with three replicas of each message. Four producers send through the
// system's Go client, and one consumer receives. All systems stay started, warm up, and then take turns at each load:
// at fixed rates, of which those count that a system sustains, and as fast as the producers can send.
//
// "compare breadth" measures many features of Goddard instead, see breadth.go. "compare java" measures
// Goddard next to RocketMQ's Java server, see java.go.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// options holds the arguments.
type options struct {
	bin, plot     string
	systems       []system
	rates         []int
	fsync         bool
	rounds        int
	round, warmUp time.Duration
	pacedRound    time.Duration
}

func parseOptions(args []string) (*options, error) {
	o := new(options)
	flags := flag.NewFlagSet("compare", flag.ExitOnError)
	flags.StringVar(&o.bin, "bin", "bin", "`directory` with the programs goddard and nats-server, and with Kafka's jars in kafka")
	flags.StringVar(&o.plot, "plot", "", "write the plot to this SVG `file`")
	flags.BoolVar(&o.fsync, "fsync", false, "servers sync a message before they confirm it")
	flags.IntVar(&o.rounds, "rounds", 3, "rounds for each rate; each figure is their median")
	flags.DurationVar(&o.round, "round", 10*time.Second, "length of a round")
	flags.DurationVar(&o.pacedRound, "paced-round", 0, "length of a round at a fixed rate (default: that of -round)")
	flags.DurationVar(&o.warmUp, "warm-up", 3*time.Minute, "load before the first round, for servers that are compiled while they run")
	names := flags.String("systems", "Goddard,Kafka,NATS", "systems to measure; Endpoint is Goddard with Kafka's client")
	rates := flags.String("rates", "1000,5000,10000,20000,40000,80000", "messages per second")
	_ = flags.Parse(args) // exits after an error
	o.pacedRound = cmp.Or(o.pacedRound, o.round)
	if flags.NArg() > 0 || o.rounds < 1 || min(o.round, o.pacedRound) < 100*time.Millisecond {
		return nil, errors.New("want only flags, and at least one round of at least 100ms; see -help")
	}
	for name := range strings.SplitSeq(*names, ",") {
		i := slices.IndexFunc(systems, func(s system) bool { return strings.EqualFold(s.name, name) })
		if i < 0 {
			return nil, fmt.Errorf("-systems: %q is none of Goddard, Kafka, NATS and Endpoint", name)
		}
		if !slices.ContainsFunc(o.systems, func(s system) bool { return s.name == systems[i].name }) {
			o.systems = append(o.systems, systems[i])
		}
	}
	for text := range strings.SplitSeq(*rates, ",") {
		rate, err := strconv.Atoi(text)
		if err != nil || rate < 10 {
			return nil, fmt.Errorf("-rates: %q is not a whole number of at least 10", text)
		}
		o.rates = append(o.rates, rate)
	}
	slices.Sort(o.rates)
	return o, nil
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	debug.SetGCPercent(800) // the heap is tiny, and collections would take the processors from the servers
	if len(os.Args) > 1 && os.Args[1] == "breadth" {
		return breadth(ctx, os.Args[2:])
	}
	if len(os.Args) > 1 && os.Args[1] == "java" {
		return againstJava(ctx, os.Args[2:])
	}
	o, err := parseOptions(os.Args[1:])
	if err != nil {
		return err
	}
	results, err := measure(ctx, o)
	if err != nil {
		return err
	}
	fmt.Print(table(results))
	if o.plot == "" {
		return nil
	}
	return os.WriteFile(o.plot, []byte(plot(results, o.fsync)), 0o644)
}
