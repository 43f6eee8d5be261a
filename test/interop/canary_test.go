// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"crypto/x509"
	"fmt"
	"maps"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// TestCanaryRelease runs a canary release with the classic and the gRPC Java client, on three servers with access
// control and TLS. A server with a master is killed while the lane has unread messages. Each message must be handled
// by its own group, and never by the other group.
func TestCanaryRelease(t *testing.T) {
	grpc := grpcJava(t, "GrpcCanary") // before TestExamples installs the same client
	t.Parallel()
	ca := testcert.Authority(t)
	cert := ca.Sign(t, &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	cluster, addr := rig.StartBehindBalancer(t, "--auth",
		"--set", `initAuthenticationUser={"username":"root","password":"secret-of-root"}`,
		"--set", "tls.server.mode=enforcing",
		"--set", "tls.server.certPath="+cert.CertFile,
		"--set", "tls.server.keyPath="+cert.KeyFile,
		"--set", "mappedFileSizeCommitLog=16777216")
	release := &canaryRelease{t: t, suffixes: map[string]string{}, env: []string{
		"GODDARD_ACCESS_KEY=root", "GODDARD_SECRET_KEY=secret-of-root",
		"GODDARD_TLS_CA_FILE=" + ca.CertFile, "NAMESRV_ADDR=" + addr,
	}}
	master := awaitReplicas(t, cluster, release.env)
	release.run("mqadmin", "createUser", "-c", "DefaultCluster", "-u", "shop", "-p", "secret-of-shop")
	release.run("acl", "grant", "shop", "--consume", "orders", "--group", "classic*", "--group", "grpc*")
	release.run("topic", "create", "orders", "-q", "2")
	release.run("group", "create", "classic", "grpc")

	classic := rig.JavaClient(t, "v5", addr, "canary", "orders")
	classic.Args = slices.Insert(classic.Args, 1, "-Drocketmq.client.rebalance.waitInterval=2000",
		"-Dtls.test.mode.enable=false", "-Dtls.client.authServer=true", "-Dtls.client.trustCertPath="+ca.CertFile)
	grpc.Args = append(grpc.Args, addr, "orders")
	release.services = map[string]*jvm{"classic": launchJVM(t, classic), "grpc": launchJVM(t, grpc)}

	release.deploy("start", baseSuffix)
	release.produce("before", baseSuffix)
	release.awaitHandled()

	for service := range release.services {
		release.run("group", "create", service+laneSuffix, "--lane-of", service,
			"--lane-filter", "env = 'canary'", "--lane-fallback", "never")
	}
	release.produce("waiting", laneSuffix)
	cluster.KillServerOf(master)
	release.awaitMasters()
	release.deploy("start", laneSuffix)
	release.produce("after-failover", laneSuffix)
	release.awaitHandled()

	release.deploy("stop", laneSuffix)
	release.produce("left-unread", baseSuffix)
	for service := range release.services {
		release.run("group", "delete", service+laneSuffix, "--yes")
	}
	release.produce("after-release", baseSuffix)
	release.awaitHandled()
}

// A suffix turns the name of a service into the name of a consumer group.
const (
	baseSuffix = ""
	laneSuffix = "-canary"
)

// canaryRelease drives the services of TestCanaryRelease, which all consume the topic orders.
type canaryRelease struct {
	t        *testing.T
	env      []string          // of the commands
	services map[string]*jvm   // by the name of their base group
	suffixes map[string]string // by the body of each message: the suffix of the group that must handle it
}

func (r *canaryRelease) run(args ...string) {
	r.t.Helper()
	rig.GoddardWith(r.t, r.env, args...)
}

// deploy starts or stops the consumer of one group in each service.
func (r *canaryRelease) deploy(action, suffix string) {
	r.t.Helper()
	for service, process := range r.services {
		fmt.Fprintln(process.in, action, service+suffix)
	}
	for _, process := range r.services {
		process.expect(r.t, "done")
	}
}

// produce sends messages of both environments to all queues. Those of the canary must be handled by the group
// with canarySuffix.
func (r *canaryRelease) produce(phase, canarySuffix string) {
	r.t.Helper()
	for environment, suffix := range map[string]string{"stable": baseSuffix, "canary": canarySuffix} {
		var lines strings.Builder
		for i := range 12 {
			body := fmt.Sprintf("%s-%s-%d", phase, environment, i)
			r.suffixes[body] = suffix
			fmt.Fprintln(&lines, body)
		}
		cmd := exec.CommandContext(r.t.Context(), rig.Program(r.t), "produce", "orders", "--property", "env="+environment)
		cmd.Env = r.env
		cmd.Stdin = strings.NewReader(lines.String())
		out, err := cmd.CombinedOutput()
		if err != nil {
			r.t.Fatalf("goddard produce: %v: %s", err, out)
		}
	}
}

// awaitMasters waits until each of the three broker groups answers for the topic again.
func (r *canaryRelease) awaitMasters() {
	r.t.Helper()
	var out []byte
	eventually(r.t, 2*time.Minute, func() string { return fmt.Sprintf("three masters: %s", out) }, func() bool {
		cmd := exec.CommandContext(r.t.Context(), rig.Program(r.t), "mqadmin", "topicStatus", "-t", "orders")
		cmd.Env = r.env
		var err error
		out, err = cmd.CombinedOutput()
		return err == nil && strings.Count(string(out), "\nbroker-") == 6
	})
}

// awaitHandled waits until each service has handled all messages. It fails at once if the wrong group has handled one.
func (r *canaryRelease) awaitHandled() {
	r.t.Helper()
	for service, process := range r.services {
		missing := maps.Clone(r.suffixes)
		describe := func() string { return fmt.Sprint(service, " handles ", slices.Sorted(maps.Keys(missing))) }
		eventually(r.t, 2*time.Minute, describe, func() bool {
			fmt.Fprintln(process.in, "report")
			for _, entry := range strings.Fields(process.expect(r.t, "handled"))[1:] {
				group, body, _ := strings.Cut(entry, "=")
				if want := service + r.suffixes[body]; group != want {
					r.t.Fatalf("group %s has handled %s, which belongs to %s", group, body, want)
				}
				delete(missing, body)
			}
			return len(missing) == 0
		})
	}
}
