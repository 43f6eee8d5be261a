// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

const brokerPort, grpcPort = 10911, 8081

var serverPorts = []int{nameServerPort, healthPort, brokerPort, grpcPort, kafkaPort}

// server is what scripts put load on: a single Goddard server on the first host of its cluster, or a side of a contest.
type server struct {
	*cluster
	ctx     context.Context // ends with the measurement
	program string
	// nameServer and grpc are the addresses for scripts. grpc is "" if there is no such endpoint.
	nameServer, grpc string
	env              []string // has the keys for scripts

	// These fields belong to the cells.
	password string // of the console
	started  time.Time
	rounds   int
	took     time.Duration // is the length of the last round

	// These fields belong to the contests.
	oracle  string // is the script that starts Java servers
	backlog int    // is the number of messages that wait for the gRPC consumer
	client  *javaClient
}

func (s *server) addr(port int) string { return s.addresses(port)[0] }

// fresh returns a name for a topic or group that differs in each round.
func (s *server) fresh() string { return fmt.Sprint("round", s.rounds) }

// startServer starts a single server with further flags, and waits until it is ready.
func (s *server) startServer(flags []string) error {
	host := s.hosts[0]
	s.nameServer = s.addr(nameServerPort)
	s.grpc = s.addr(grpcPort)
	s.started = time.Now()
	args := []string{"server", "--listen", host, "--data", filepath.Join(s.dir, "data")}
	if err := s.launch(host, s.program, append(args, flags...)...); err != nil {
		return err
	}
	return retry(s.ctx, func(context.Context) error { return ready(s.addr(healthPort)) })
}

// setUp starts the server of some cells, and prepares it.
func (s *server) setUp(u setup) error {
	if err := s.startServer(append([]string{"--kafka-listen", s.addr(kafkaPort)}, u.flags...)); err != nil {
		return err
	}
	out, err := s.run(`"$G" console password --data data`)
	found := regexp.MustCompile(`password (\S+)`).FindSubmatch(out)
	if found == nil {
		return fmt.Errorf("no password in %q: %w", out, err)
	}
	s.password = string(found[1])
	var lines bytes.Buffer
	for range lineCount {
		lines.WriteString(strings.Repeat(rand.Text(), 8)[:190] + "\n")
	}
	err = os.WriteFile(filepath.Join(s.dir, "lines"), lines.Bytes(), 0o644)
	for _, prepare := range u.prepare {
		if err == nil {
			_, err = prepare(s)
		}
	}
	return err
}

// run runs a script in the directory of the server, and returns its output, also with an error.
func (s *server) run(script string) ([]byte, error) {
	cmd := exec.CommandContext(s.ctx, "sh", "-ec", script)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "PATH="+s.bin+":"+os.Getenv("PATH"), "G="+s.program, "NEW="+s.fresh(),
		"NAMESRV_ADDR="+s.nameServer, "GRPC="+s.grpc)
	cmd.Env = append(cmd.Env, s.env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return out, err
}
