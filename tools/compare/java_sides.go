// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

// This file starts the sides of the contests.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// starter takes a step in the start of a side.
type starter = func(s *server) error

func inOrder(steps ...starter) starter {
	return func(s *server) error {
		for _, step := range steps {
			if err := step(s); err != nil {
				return err
			}
		}
		return nil
	}
}

func script(text string) starter {
	return func(s *server) error {
		_, err := s.run(text)
		return err
	}
}

func setFlags(settings ...string) (flags []string) {
	for _, setting := range settings {
		flags = append(flags, "--set", setting)
	}
	return flags
}

// startSingle starts one Goddard server.
func startSingle(settings ...string) starter {
	return func(s *server) error { return s.startServer(setFlags(settings...)) }
}

// startPair starts a Goddard name server, a master and a slave, each on its own host.
func startPair(master, slave []string) starter {
	return func(s *server) error {
		s.nameServer = s.addr(nameServerPort)
		broker := []string{"broker", "-n", s.nameServer, "--set", "brokerName=broker-a"}
		roles := [][]string{{"nameserver"}, slices.Concat(broker, setFlags(master...)), slices.Concat(broker, setFlags(slave...))}
		for i, host := range s.hosts {
			if err := s.launch(host, s.program, append(roles[i], "--listen", host, "--data", s.path(host, "data"))...); err != nil {
				return err
			}
		}
		return nil
	}
}

// awaitSlave creates the topic Sent, and waits until its sends succeed. They need the confirmation of a slave.
func awaitSlave(s *server) error {
	return retry(s.ctx, func(context.Context) error {
		got, err := s.bench(produceCommand + "Sent --connections 1 --depth 1 --duration 1s")
		if err == nil && (got.failed > 0 || got.count == 0) {
			err = errors.New("the slave confirms no messages")
		}
		return err
	})
}

// logIn makes the scripts of s sign their requests as a new user, and returns its secret key.
func (s *server) logIn(user string) string {
	secret := rand.Text()
	s.env = []string{"GODDARD_ACCESS_KEY=" + user, "GODDARD_SECRET_KEY=" + secret, "KEY=" + user + ":" + secret}
	return secret
}

const administrator = "administrator"

func firstUser(secret string) string {
	return fmt.Sprintf(`initAuthenticationUser={"username":%q,"password":%q}`, administrator, secret)
}

// startCluster starts three Goddard servers with three replicas, sync flush, a cluster key and access control, and runs
// a script. All replicas must confirm, so that a round in which one drops out fails instead of looking cheap.
func startCluster(prepare string) starter {
	return func(s *server) error {
		key := filepath.Join(s.dir, "key")
		if err := os.WriteFile(key, []byte(rand.Text()+rand.Text()), 0o600); err != nil {
			return err
		}
		settings := setFlags(syncFlush, "minInSyncReplicas=3", firstUser(s.logIn(administrator)))
		for _, host := range s.hosts {
			args := []string{
				"server", "--listen", host, "--data", s.path(host, "data"), "--join", strings.Join(s.hosts, ","),
				"--replicas", "3", "--cluster-key-file", key, "--auth",
			}
			if err := s.launch(host, s.program, append(args, settings...)...); err != nil {
				return err
			}
		}
		for _, addr := range s.addresses(healthPort) {
			if err := retry(s.ctx, func(context.Context) error { return ready(addr) }); err != nil {
				return err
			}
		}
		s.nameServer = s.addr(nameServerPort)
		return script(prepare)(s)
	}
}

// startProduction starts a cluster whose topics have deduplication and lie on broker-a, and runs a script. The loads
// come from a user with few rights, and gRPC calls go to the master of broker-a.
func startProduction(then string) starter {
	return inOrder(startCluster(createTopics("--dedup-window 10m --broker broker-a")), func(s *server) error {
		probe, err := s.bench(produceCommand + "Sent --connections 1 --depth 1 --duration 100ms")
		if err != nil {
			return err
		}
		master, _, _ := net.SplitHostPort(probe.brokers[0])
		s.grpc = net.JoinHostPort(master, strconv.Itoa(grpcPort))

		creator := *s
		_, err = creator.run(then + `
			echo ` + s.logIn("load") + ` | "$G" user create load --secret-stdin
			"$G" acl grant load --produce Sent --consume Sent --produce Called --consume Called \
				--group BenchGroup --group goddard-bench-consumer`)
		return err
	})
}

// The Java servers listen on 127.0.0.1. Each broker needs several ports, so theirs are javaPortStep apart.
const javaNameServerPort, javaProxyPort, javaPortStep = 19876, 28081, 10

func local(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// launchJava starts a JVM with a command of the oracle, which fails if a port is in use.
func (s *server) launchJava(role string, args ...string) error {
	dir := filepath.Join(s.dir, fmt.Sprint("java", len(s.pids)))
	s.atStop(func() { _ = command(context.Background(), s.oracle, "kill", dir) })
	if err := command(s.ctx, s.oracle, append([]string{role, dir}, args...)...); err != nil {
		return err
	}
	text, err := os.ReadFile(filepath.Join(dir, role+".pid"))
	if err != nil {
		return err
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	s.pids = append(s.pids, pid)
	return err
}

// startJava starts a Java name server and a master.
func startJava(settings ...string) starter {
	return func(s *server) error {
		s.nameServer = local(javaNameServerPort)
		if err := s.launchJava("namesrv", strconv.Itoa(javaNameServerPort)); err != nil {
			return err
		}
		return addJavaBroker(settings...)(s)
	}
}

func addJavaBroker(settings ...string) starter {
	return func(s *server) error {
		port := strconv.Itoa(javaNameServerPort + javaPortStep*len(s.pids))
		return s.launchJava("broker", append([]string{port, s.nameServer}, settings...)...)
	}
}

func startJavaProxy(s *server) error {
	s.grpc = local(javaProxyPort)
	return s.launchJava("proxy", strconv.Itoa(javaProxyPort), s.nameServer)
}

// startJavaGroup starts a Java master with two slaves, which is as safe as the cluster of startCluster.
func startJavaGroup(s *server) error {
	const auth = "org.apache.rocketmq.auth"
	secret := s.logIn(administrator)
	with := func(own ...string) []string {
		return append(own, syncFlush, "authenticationEnabled=true", "authorizationEnabled=true", "defaultTopicQueueNums=4",
			"authenticationMetadataProvider="+auth+".authentication.provider.LocalAuthenticationMetadataProvider",
			"authorizationMetadataProvider="+auth+".authorization.provider.LocalAuthorizationMetadataProvider",
			firstUser(secret),
			fmt.Sprintf(`innerClientAuthenticationCredentials={"accessKey":%q,"secretKey":%q}`, administrator, secret))
	}
	return inOrder(
		startJava(with("brokerRole=SYNC_MASTER", "totalReplicas=3", "inSyncReplicas=3")...),
		addJavaBroker(with("brokerRole=SLAVE", "brokerId=1")...),
		addJavaBroker(with("brokerRole=SLAVE", "brokerId=2")...),
	)(s)
}
