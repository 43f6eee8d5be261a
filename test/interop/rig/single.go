// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rig

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// StartSingle starts goddard server, and stops it when the test ends. It returns the addresses of the name server and of gRPC.
func StartSingle(t *testing.T, flags ...string) (nameServer, grpc string) {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	nameServer, grpc = FreeAddr(t), FreeAddr(t)
	startAll(t, []*process{{args: append([]string{bin, "server", "--data", t.TempDir(), "--nameserver-listen", nameServer,
		"--broker-listen", freeBrokerAddr(t, 1), "--http-listen", "127.0.0.1:0", "--grpc-listen", grpc}, flags...)}})
	if err := registered(nameServer); err != nil {
		t.Fatal(err)
	}
	return nameServer, grpc
}

// StartEnforcing starts a cluster of one server with access control, which accepts only TLS. It has the topic orders, and
// the user shop with the secret key secret-of-shop, who may produce there and consume in one group.
// It returns the address of the name server, and the file with the cluster's CA.
func StartEnforcing(t *testing.T, group string, flags ...string) (nameServer, caFile string) {
	t.Helper()
	key := writeClusterKey(t)
	c := newServers(t, 1, 1, []string{"tls.server.mode=enforcing"})
	c.brokers[0].args = slices.Concat(c.brokers[0].args, flags, []string{"--auth", "--cluster-key-file", key})
	startAll(t, c.brokers)

	caFile = filepath.Join(t.TempDir(), "ca.pem")
	for _, line := range []string{
		"topic create orders",
		"mqadmin createUser -c DefaultCluster -u shop -p secret-of-shop",
		"acl grant shop --produce orders --consume orders --group " + group,
		"cluster ca >" + caFile,
	} {
		testrun.Eventually(t, "goddard "+line+" succeeds", func() bool {
			cmd := exec.CommandContext(t.Context(), "sh", "-c", `"$0" `+line, Program(t))
			cmd.Env = []string{"GODDARD_CLUSTER_KEY_FILE=" + key, "NAMESRV_ADDR=" + c.ns}
			cmd.Stderr = t.Output()
			return cmd.Run() == nil
		})
	}
	return c.ns, caFile
}

func writeClusterKey(t *testing.T) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "cluster.key")
	if err := os.WriteFile(file, []byte(strings.Repeat("k", 64)), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
