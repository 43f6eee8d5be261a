// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"crypto/x509"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// The Java clients reach only a load balancer before three servers with access control and TLS. The server that is killed has a master, and
// relays for a third of the connections.
func TestJavaThroughOnePort(t *testing.T) {
	grpc := grpcJava(t, "GrpcOnePort") // before TestExamples installs the same client
	t.Parallel()
	ca := testcert.Authority(t)
	cert := ca.Sign(t, &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	flags := []string{"--auth"}
	for _, setting := range []string{
		`initAuthenticationUser={"username":"root","password":"secret-of-root"}`,
		"tls.server.mode=enforcing", "tls.server.certPath=" + cert.CertFile, "tls.server.keyPath=" + cert.KeyFile,
		"defaultMessageRequestMode=POP", "transactionTimeOut=500", "transactionCheckInterval=500", "transactionCheckMax=1000", "mappedFileSizeCommitLog=16777216",
	} {
		flags = append(flags, "--set", setting)
	}
	cluster, addr := rig.StartBehindBalancer(t, flags...)
	env := []string{"GODDARD_ACCESS_KEY=root", "GODDARD_SECRET_KEY=secret-of-root", "GODDARD_TLS_CA_FILE=" + ca.CertFile, "NAMESRV_ADDR=" + addr}
	goddard := func(line string) string {
		t.Helper()
		return rig.GoddardWith(t, env, strings.Fields(line)...)
	}
	awaitReplicas(t, cluster, env)
	goddard("mqadmin createUser -c DefaultCluster -u shop -p secret-of-shop")
	goddard("acl grant shop --produce DefaultCluster_REPLY_TOPIC")
	grpc.Args = append(grpc.Args, addr)
	commands := map[string]*exec.Cmd{"grpc": grpc}
	for _, generation := range generations {
		cmd := rig.JavaClient(t, generation, addr, "onePort", generation+"-")
		cmd.Args = slices.Insert(cmd.Args, 1, "-Dtls.test.mode.enable=false", "-Dtls.client.authServer=true", "-Dtls.client.trustCertPath="+ca.CertFile)
		if !testrun.Long() { // the default intervals are 20 to 30 s
			cmd.Args = slices.Insert(cmd.Args, 1, "-Dinterop.heartbeat=2000", "-Drocketmq.client.rebalance.waitInterval=2000", "-Drocketmq.client.rebalance.lockInterval=2000")
		}
		commands[generation] = cmd
	}
	clients := map[string]*jvm{}
	for name, cmd := range commands {
		for _, line := range []string{
			"topic create X-plain X-requests -q 1",
			"mqadmin updateTopic -c DefaultCluster -t X-ordered -r 1 -w 1 -a +message.type=FIFO", // at all broker groups
			"topic create X-transactions -q 1 --attribute message.type=TRANSACTION", "mqadmin updateSubGroup -c DefaultCluster -g X-ordered -o true",
			"acl grant shop --produce X-* --consume X-* --group X-*",
		} {
			goddard(strings.ReplaceAll(line, "X", name))
		}
		clients[name] = launchJVM(t, cmd)
	}
	round := func(round string) {
		for _, j := range clients {
			fmt.Fprintln(j.in, round)
		}
		for name, j := range clients {
			t.Run(round+"/"+name, func(t *testing.T) { j.expect(t, "passed "+round) })
		}
		if t.Failed() {
			t.FailNow()
		}
	}
	round("before")
	cluster.KillServerOf(awaitReplicas(t, cluster, env))
	round("after")
}

// awaitReplicas waits until all nine replicas are in sync, and returns the address of a master.
func awaitReplicas(t *testing.T, c *rig.Cluster, env []string) string {
	t.Helper()
	first, _, _ := strings.Cut(c.NameServer(), ";")
	var out []byte
	eventually(t, 2*time.Minute, func() string { return fmt.Sprintf("all replicas are in sync: %s", out) }, func() bool {
		cmd := exec.CommandContext(t.Context(), rig.Program(t), "mqadmin", "getSyncStateSet", "-c", "DefaultCluster", "-a", first, "-n", first)
		cmd.Env = env
		out, _ = cmd.CombinedOutput() // fails until the user exists
		return len(regexp.MustCompile(`#SyncStateSetNums\s+3`).FindAll(out, -1)) == 3
	})
	return string(regexp.MustCompile(`#MasterAddr\s+(\S+)`).FindSubmatch(out)[1])
}

// grpcJava compiles a class of package interop with the client of the Java example, and returns its command without the address.
// Classes in further source files replace those of the client.
func grpcJava(t *testing.T, class string, further ...string) *exec.Cmd {
	t.Helper()
	const example = "../../examples/java"
	built := t.TempDir()
	runInExample(t, example, nil, "mvn", "-q", "-B", "dependency:copy-dependencies")
	javac := []string{"javac", "-proc:none", "-cp", example + "/lib/*", "-sourcepath", "java/src/main/java", "-d", built}
	runInExample(t, ".", nil, slices.Concat(javac, further, []string{"java/src/grpc/java/interop/" + class + ".java"})...)
	cmd := exec.Command("java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-Duser.home="+built,
		"-Dorg.apache.rocketmq.shaded.io.grpc.netty.shaded.io.netty.transport.noNative=true", // native sockets would bypass the check of ports
		"-cp", built+":"+example+"/lib/*", "interop."+class)
	cmd.Env = []string{"HOME=" + built} // gRPC would use a proxy also for loopback
	return cmd
}
