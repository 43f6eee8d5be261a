// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

const brokerPort, grpcPort = 10911, 8081

var serverPorts = []int{nameServerPort, healthPort, brokerPort, grpcPort, kafkaPort}

// clusterPorts has the further ports of a server in a cluster: those of two more brokers, and of replication.
var clusterPorts = []int{10921, 10931, 10912, 10922, 10932}

// server is what scripts put load on: the Goddard server on the first host of its cluster, or a side of a contest.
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
	args := []string{"server", "--listen", host, "--data", filepath.Join(s.dir, "data")}
	if err := s.launch(host, s.program, append(args, flags...)...); err != nil {
		return err
	}
	return s.awaitReady(1)
}

// awaitReady waits until a number of servers are ready, and points the scripts to the first one.
func (s *server) awaitReady(count int) error {
	s.nameServer = s.addr(nameServerPort)
	s.grpc = s.addr(grpcPort)
	s.started = time.Now()
	for _, addr := range s.addresses(healthPort)[:count] {
		if err := retry(s.ctx, func(context.Context) error { return ready(addr) }); err != nil {
			return err
		}
	}
	return nil
}

// startCluster starts a server on each host, and waits until all are ready.
func (s *server) startCluster(flags []string, delay time.Duration) error {
	for i, host := range s.hosts {
		listen, data := host, s.path(host, "data")
		if i == 0 {
			data = filepath.Join(s.dir, "data")
		}
		if delay > 0 {
			listen = host + "0" // The relays take the address that the server advertises.
			if err := s.startRelays(host, listen, delay); err != nil {
				return err
			}
		}
		args := []string{"server", "--listen", listen, "--advertise", host, "--data", data, "--join", strings.Join(s.hosts, ","),
			"--replicas", "3", "--set", fmt.Sprint("mappedFileSizeCommitLog=", logFileBytes)}
		if err := s.launch(host, s.program, append(args, flags...)...); err != nil {
			return err
		}
	}
	return s.awaitReady(servers)
}

// startRelays passes the ports of a server on from one host to another.
func (s *server) startRelays(from, to string, delay time.Duration) error {
	for _, port := range slices.Concat(serverPorts, clusterPorts) {
		l, err := net.Listen("tcp", fmt.Sprint(from, ":", port))
		if err != nil {
			return err
		}
		s.atStop(func() { _ = l.Close() })
		go relay(l, fmt.Sprint(to, ":", port), delay)
	}
	return nil
}

// setUp starts the servers of some cells, and prepares them.
func (s *server) setUp(u setup) (err error) {
	flags := append([]string{"--kafka-listen", fmt.Sprint(":", kafkaPort)}, u.flags...)
	if u.cluster {
		err = s.startCluster(flags, u.delay)
	} else {
		err = s.startServer(flags)
	}
	if err != nil {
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
