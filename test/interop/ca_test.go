// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// The clients get one file with both CAs of a replacement. They must accept the servers before and after its end, also
// with only the old CA. They must refuse them if they trust another CA.
func TestJavaVerifiesTheClustersCA(t *testing.T) {
	// This comes before TestExamples installs the same client.
	grpc := grpcJava(t, "GrpcSendOne", "java/src/grpc/java/verifying/InsecureTrustManagerFactory.java")
	t.Parallel()
	cluster, addr := rig.StartBehindBalancer(t, "--set", "tls.server.mode=enforcing", "--set", "mappedFileSizeCommitLog=16777216")
	env := []string{"GODDARD_CLUSTER_KEY_FILE=" + cluster.KeyFile, "NAMESRV_ADDR=" + cluster.NameServer()}
	goddard := func(line string) string {
		t.Helper()
		return rig.GoddardWith(t, env, strings.Fields(line)...)
	}
	var both string
	eventually(t, 2*time.Minute, func() string { return "the cluster has a topic and two CAs: " + both }, func() bool {
		script := `"$0" topic create orders >&2 && "$0" cluster ca rotate >&2 && "$0" cluster ca`
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script, rig.Program(t))
		cmd.Env = env
		out, _ := cmd.Output()
		both = string(out)
		return strings.Count(both, "BEGIN CERTIFICATE") == 2
	})
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(caFile, []byte(both), 0o600); err != nil {
		t.Fatal(err)
	}

	want := func(result, trusted string) {
		t.Helper()
		// With an IP address, the gRPC client would expect a fixed name of its own in the certificate.
		byName := strings.Replace(addr, "127.0.0.1", "localhost", 1)
		viaGRPC := exec.Command("java", slices.Concat([]string{"-Dinterop.ca=" + trusted}, grpc.Args[1:], []string{byName})...)
		viaGRPC.Env = grpc.Env
		commands := map[string]*exec.Cmd{"gRPC": viaGRPC}
		for _, generation := range generations {
			cmd := rig.JavaProgram(t, generation, "interop.SendOne", addr)
			cmd.Args = slices.Insert(cmd.Args, 1,
				"-Dtls.enable=true", "-Dtls.test.mode.enable=false", "-Dtls.client.authServer=true", "-Dtls.client.trustCertPath="+trusted)
			commands[generation] = cmd
		}
		for name, cmd := range commands {
			out, err := cmd.CombinedOutput()
			if !slices.Contains(strings.Split(string(out), "\n"), result) {
				t.Errorf("%s with %s: %v, want %s:\n%s", name, trusted, err, result, rig.Tail(out, 4000))
			}
		}
	}
	want("sent", caFile)
	goddard("cluster ca rotate --finish")
	want("sent", caFile)
	old, _ := pem.Decode([]byte(both))
	if err := os.WriteFile(caFile, pem.EncodeToMemory(old), 0o600); err != nil {
		t.Fatal(err)
	}
	want("sent", caFile)
	want("failed", testcert.Authority(t).CertFile)
}
