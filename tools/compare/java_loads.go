// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

// This file runs the loads of the contests, and reads their reports.

import (
	"bufio"
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// These commands run the new program at every server, so that all get the same requests.
const (
	produceCommand = "goddard bench produce --warm-up 0 --progress 0 --output json "
	consumeCommand = "goddard bench consume --warm-up 0 --progress 0 --output json "
)

// report is what a load program has printed.
type report struct {
	count, failed int
	rate          float64 // messages per second
	p99, p999     float64 // ms
	brokers       []string
}

// parseBench reads the JSON of goddard bench, which other text may surround.
func parseBench(out []byte) (report, error) {
	var result struct {
		Brokers           []string
		Messages, Lost    int
		MessagesPerSecond float64
		Failed            map[string]int
		Latency           struct{ P99, P999 float64 }
	}
	object := out[max(bytes.IndexByte(out, '{'), 0):]
	if err := json.NewDecoder(bytes.NewReader(object)).Decode(&result); err != nil {
		return report{}, fmt.Errorf("%w in the output of goddard bench: %s", err, out)
	}
	r := report{
		count:   result.Messages,
		failed:  result.Lost,
		rate:    result.MessagesPerSecond,
		p99:     result.Latency.P99,
		p999:    result.Latency.P999,
		brokers: result.Brokers,
	}
	for _, n := range result.Failed {
		r.failed += n
	}
	return r, nil
}

// parseFields reads the words NAME=NUMBER of grpcload and JavaLoad.
func parseFields(out string) report {
	fields := map[string]float64{}
	for word := range strings.FieldsSeq(out) {
		name, number, _ := strings.Cut(word, "=")
		fields[name], _ = strconv.ParseFloat(number, 64) // Other words count as 0.
	}
	return report{
		count:  int(fields["total"]),
		failed: int(fields["bad"] + fields["wrong"]),
		rate:   fields["msgs_per_s"],
		p99:    fields["p99_ms"],
	}
}

// bench runs a script that prints the JSON of goddard bench.
func (s *server) bench(script string) (report, error) {
	out, err := s.run(script)
	got, unreadable := parseBench(out)
	if got.failed > 0 { // The command exits with 1 then. But Java refuses some sends under load, which the table shows.
		return got, nil
	}
	return got, cmp.Or(err, unreadable)
}

// benchLoad returns a load that runs such a script. $LENGTH is the length of the round.
func benchLoad(name, script string) workload {
	return workload{name, func(s *server, length time.Duration) (report, error) {
		return s.bench(fmt.Sprintf("LENGTH=%dms\n%s", length.Milliseconds(), script))
	}}
}

func send(name, args string) workload {
	return benchLoad(name, produceCommand+args+" --binary --duration $LENGTH")
}

// sendAndPull returns a load in which a consumer follows the producer.
func sendAndPull(name, flags string) workload {
	return benchLoad("send and pull, "+name, consumeCommand+"Sent --binary --follow --duration $LENGTH >consumed &\n"+
		produceCommand+"Sent --binary --duration $LENGTH "+flags+"\nwait $!")
}

func grpcSend(s *server, length time.Duration) (report, error) {
	got, err := s.grpcLoad("send -depth 16", length)
	s.backlog += got.count
	return got, err
}

// grpcReceive takes at most a part of the backlog, so that some is left for the next rounds. Its messages stay invisible
// for an hour. So Java's later work on its revive log is not counted, and does not disturb the rounds of other sides.
func grpcReceive(s *server, length time.Duration) (report, error) {
	got, err := s.grpcLoad(fmt.Sprint("receive -n ", max(s.backlog/2, 1)), length)
	s.backlog -= got.count
	return got, err
}

func (s *server) grpcLoad(args string, length time.Duration) (report, error) {
	if s.grpc == "" {
		return report{}, errNotOffered
	}
	out, err := s.run(fmt.Sprintf(`grpcload %s -addr $GRPC -topic Called -key "$KEY" -secs %g`, args, length.Seconds()))
	return parseFields(string(out)), err
}

//go:embed JavaLoad.java
var javaLoadSource []byte

// javaClient is a process with Apache's Java client, which stays connected and warm between rounds.
type javaClient struct {
	topics   []string
	requests io.Writer
	reports  *bufio.Reader
	log      string // is the path of its standard error
}

// withJavaClient starts a side, and then a Java client that uses TLS and subscribes to some topics.
func withJavaClient(start starter, topics ...string) starter {
	return inOrder(start, func(s *server) error {
		source := filepath.Join(s.dir, "JavaLoad.java")
		if err := os.WriteFile(source, javaLoadSource, 0o644); err != nil {
			return err
		}
		classes, err := exec.CommandContext(s.ctx, s.oracle, "cp").Output()
		if err != nil {
			return fmt.Errorf("install the Java client: %w", err)
		}
		c := &javaClient{topics: topics, log: filepath.Join(s.dir, "client.log")}
		log, err := os.Create(c.log)
		if err != nil {
			return err
		}
		defer log.Close()

		args := []string{"-Xms512m", "-Xmx512m", "-Dtls.enable=true", "-Duser.home=" + s.dir, "-cp", string(bytes.TrimSpace(classes))}
		cmd := exec.CommandContext(s.ctx, "java", slices.Concat(args, []string{source, s.nameServer}, topics)...)
		cmd.Env = append(os.Environ(), s.env...)
		cmd.Stderr = log
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if c.requests, err = cmd.StdinPipe(); err != nil {
			return err
		}
		reports, err := cmd.StdoutPipe()
		if err != nil {
			return err
		}
		if err := cmd.Start(); err != nil {
			return err
		}
		s.atStop(func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		})
		c.reports = bufio.NewReader(reports)
		s.client = c
		return nil
	})
}

// threads returns a load in which each thread of the Java client sends one message at a time, and a consumer follows.
func threads(topic string, count int) workload {
	return workload{fmt.Sprintf("%s, %d threads", topic, count), func(s *server, length time.Duration) (report, error) {
		c := s.client
		if !slices.Contains(c.topics, topic) {
			return report{}, errNotOffered
		}
		_, _ = fmt.Fprintln(c.requests, topic, count, length.Milliseconds()) // If the client has ended, the read fails.
		line, err := c.reports.ReadString('\n')
		if err != nil {
			text, _ := os.ReadFile(c.log)
			return report{}, fmt.Errorf("the Java client has ended: %s", text[max(len(text)-2000, 0):])
		}
		return parseFields(line), nil
	}}
}
