// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"context"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/testcluster/testmanual"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// withLocalAddress runs a Python program. The client would otherwise connect a socket to a public address to learn its own.
const withLocalAddress = `
import runpy, sys
from rocketmq.v5.util import Misc
assert Misc._Misc__LOCAL_IP is None
Misc._Misc__LOCAL_IP = "127.0.0.1"
sys.argv = sys.argv[1:]
runpy.run_path(sys.argv[0], run_name="__main__")
`

// example is a program that sends, receives and acknowledges a message.
type example struct {
	language, dir string
	install       [][]string
	command       []string
}

// The clients of the programs in examples are installed next to them, where Git ignores them. With keys, a program has only the rights that
// goddard acl grant gives to producers and consumers.
func TestExamples(t *testing.T) {
	t.Parallel()
	built := t.TempDir()
	for _, e := range []example{
		{"Python", "../../examples/python", [][]string{
			{"sh", "-c", "test -x venv/bin/pip || python3 -m venv venv"},
			{"venv/bin/python", "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-compile", "-r", "requirements.txt"},
		}, []string{"venv/bin/python", "-c", withLocalAddress, "hello.py"}},
		{"Node", "../../examples/node", [][]string{{"npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"}}, []string{"node", "hello.js"}},
		{"Java", "../../examples/java", [][]string{
			{"mvn", "-q", "-B", "dependency:copy-dependencies"},
			{"javac", "-Xlint:all,-path", "-Werror", "-proc:none", "-cp", "lib/*", "-d", built, "Hello.java"},
		}, []string{"java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-Duser.home=" + built, "-cp", built + ":lib/*", "Hello"}},
		{"Spring", "../../examples/spring-boot", [][]string{{"mvn", "-q", "-B", "compile", "dependency:copy-dependencies", "-DincludeScope=runtime"}},
			[]string{"java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-Duser.home=" + built, "-cp", "target/classes:target/dependency/*", "hello.Application"}},
		{"Go", "grpchello", [][]string{{"go", "build", "-o", built, "."}}, []string{filepath.Join(built, "grpchello")}},
	} {
		t.Run(e.language, func(t *testing.T) {
			t.Parallel()
			for _, command := range e.install {
				runInExample(t, e.dir, nil, command...)
			}
			if e.language == "Spring" { // not in parallel with the runs of the program, because Maven may compile it again
				t.Run("junit", func(t *testing.T) { runMavenTest(t, e.dir) })
			}
			t.Run("open", func(t *testing.T) { e.run(t, false) })
			t.Run("keys", func(t *testing.T) { e.run(t, true) })
			if e.language == "Spring" {
				t.Run("tls", e.runSpringWithTLS)
			}
			if e.language == "Python" || e.language == "Node" { // the other clients use TLS by default, or are not gRPC clients
				t.Run("tls", e.runWithTLS)
				t.Run("worker", workers[e.language].run)
				t.Run("test of the worker", workers[e.language].runTest)
			}
		})
	}
}

func (e *example) run(t *testing.T, withKeys bool) {
	t.Parallel()
	group := "hello-" + strings.ToLower(e.language)
	// The clients write logs into the home directory, and gRPC would use a proxy also for loopback.
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
	var flags, root []string
	if withKeys {
		flags = []string{"--auth", "--set", `initAuthenticationUser={"username":"root","password":"secret-of-root"}`}
		root = []string{"GODDARD_ACCESS_KEY=root", "GODDARD_SECRET_KEY=secret-of-root"}
		env = append(env, "GODDARD_ACCESS_KEY=shop", "GODDARD_SECRET_KEY=secret-of-shop")
	}
	nameServer, grpc := rig.StartSingle(t, flags...)
	goddard := func(line string) string {
		t.Helper()
		return rig.GoddardWith(t, root, append(strings.Fields(line), "-n", nameServer)...)
	}
	goddard("topic create orders")
	if withKeys {
		goddard("mqadmin createUser -c DefaultCluster -u shop -p secret-of-shop")
		goddard("acl grant shop --produce orders --consume orders --group " + group)
	}
	out := runInExample(t, e.dir, append(env, "NAMESRV_ADDR="+nameServer), append(slices.Clip(e.command), grpc)...)
	ids := regexp.MustCompile(`(?m)^sent (\w+)\nreceived (\w+) hello from ` + e.language + `$`).FindStringSubmatch(out)
	if ids == nil || ids[1] != ids[2] {
		t.Errorf("the example has not received its message:\n%s", out)
	}
	if state := goddard("group describe " + group); !regexp.MustCompile(`(?m) 0 messages behind(, 0 in flight|$)`).MatchString(state) {
		t.Errorf("the message is not acknowledged:\n%s", state)
	}
	if withKeys { // clients ignore the refusal of a heartbeat or a sign-off
		if refused := goddard("audit --refused --via grpc -o json"); strings.Contains(refused, "{") {
			t.Errorf("calls were refused:\n%s", refused)
		}
	}
}

// With GODDARD_TLS=true, an example works only if it trusts the server's certificate. The server also accepts plain
// text, so the run that fails shows that the example really uses TLS.
func (e *example) runWithTLS(t *testing.T) {
	t.Parallel()
	authority := testcert.Authority(t)
	// Node's client cannot use TLS with an IP address.
	cert := authority.Sign(t, &x509.Certificate{DNSNames: []string{"localhost"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	nameServer, grpc := rig.StartSingle(t, "--grpc-cert-file", cert.CertFile, "--grpc-key-file", cert.KeyFile)
	rig.GoddardWith(t, nil, "topic", "create", "orders", "-n", nameServer)
	trusting := func(ca *testcert.Pair) []string {
		return []string{
			"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(),
			"GODDARD_TLS=true", "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=" + ca.CertFile,
		}
	}
	command := append(slices.Clip(e.command), strings.Replace(grpc, "127.0.0.1", "localhost", 1))

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	distrustful := exec.CommandContext(ctx, command[0], command[1:]...)
	distrustful.Dir, distrustful.Env = e.dir, trusting(testcert.Authority(t))
	if out, err := distrustful.CombinedOutput(); err == nil || strings.Contains(string(out), "hello from") {
		t.Errorf("the example has accepted a certificate of an unknown authority:\n%s", out)
	}
	if out := runInExample(t, e.dir, trusting(authority), command...); !strings.Contains(out, "hello from "+e.language) {
		t.Errorf("the example has not received its message:\n%s", out)
	}
}

// The example has the lines that the manual asks for. With the manual's options, it works only if it trusts the cluster's CA.
func (e *example) runSpringWithTLS(t *testing.T) {
	t.Parallel()
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	blocks := testmanual.Blocks(read("../../docs/develop/spring-boot.md"), "TLS")
	for i, file := range []string{"resources/application.properties", "java/hello/Application.java"} {
		if !strings.Contains(read(filepath.Join(e.dir, "src/main", file)), strings.TrimSpace(blocks[i].Text)) {
			t.Errorf("%s lacks the manual's %s", file, blocks[i].Text)
		}
	}

	nameServer, caFile := rig.StartEnforcing(t, "hello-spring")
	run := func(trusted string) string {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		options := regexp.MustCompile(`-D\S+`).FindAllString(strings.ReplaceAll(blocks[2].Text, "ca.pem", trusted), -1)
		cmd := exec.CommandContext(ctx, e.command[0], append(options, e.command[1:]...)...)
		cmd.Dir = e.dir
		cmd.Env = []string{"NAMESRV_ADDR=" + nameServer, "GODDARD_ACCESS_KEY=shop", "GODDARD_SECRET_KEY=secret-of-shop"}
		out, _ := cmd.CombinedOutput()
		return string(out)
	}
	if out := run(caFile); !strings.Contains(out, "hello from Spring") {
		t.Errorf("the example has not received its message:\n%s", out)
	}
	if out := run(testcert.Authority(t).CertFile); !strings.Contains(out, "RemotingSendRequestException") {
		t.Errorf("the example has not refused a certificate of an unknown authority:\n%s", out)
	}
}

func TestJUnitExample(t *testing.T) {
	t.Parallel()
	runMavenTest(t, "../../examples/junit")
}

// runMavenTest runs the JUnit test of an example, which starts a server of its own.
func runMavenTest(t *testing.T, dir string) {
	t.Helper()
	out := runInExample(t, dir, nil, "mvn", "-B", "test", "-Dgoddard="+rig.Program(t), "-DargLine=-XX:TieredStopAtLevel=1 -Duser.home="+t.TempDir())
	if !strings.Contains(out, "Tests run: 1, Failures: 0, Errors: 0, Skipped: 0") {
		t.Errorf("the test has not run:\n%s", out)
	}
}

// runInExample runs a command in the directory of an example and returns its output. A nil env is the environment of the test.
func runInExample(t *testing.T, dir string, env []string, command ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Env = dir, env
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%q in %s: %v\n%s", command, cmd.Dir, err, out)
	}
	return string(out)
}
