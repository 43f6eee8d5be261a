// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"bufio"
	"bytes"
	"context"
	"crypto/x509"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// workerExample is a program that shows the recipe for long jobs. TestExamples installs its client.
type workerExample struct {
	dir           string
	command, test []string
	passed        string // matches the output of the test if both of its cases have passed
}

var workers = map[string]workerExample{
	"Python": {
		dir:     "../../examples/python",
		command: []string{"venv/bin/python", "-c", withLocalAddress, "worker.py"},
		test:    []string{"venv/bin/python", "-c", withLocalAddress, "test_worker.py"},
		passed:  `Ran 2 tests in \S+\s+OK`,
	},
	"Node": {
		dir:     "../../examples/node",
		command: []string{"node", "worker.js"},
		test:    []string{"node", "--test", "--test-reporter=tap", "worker.test.js"},
		passed:  `(?m)^# pass 2$`,
	},
}

// run lets the worker finish a job in a namespace, with the least rights and with TLS.
func (e workerExample) run(t *testing.T) {
	t.Parallel()
	authority := testcert.Authority(t)
	cert := authority.Sign(t, &x509.Certificate{DNSNames: []string{"localhost"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	nameServer, grpc := rig.StartSingle(t, "--grpc-cert-file", cert.CertFile, "--grpc-key-file", cert.KeyFile,
		"--auth", "--set", `initAuthenticationUser={"username":"root","password":"secret-of-root"}`)
	goddard := func(line string) string {
		t.Helper()
		root := []string{"GODDARD_ACCESS_KEY=root", "GODDARD_SECRET_KEY=secret-of-root"}
		return rig.GoddardWith(t, root, append(strings.Fields(line), "-n", nameServer)...)
	}
	goddard("topic create jobs --namespace media")
	goddard("group create workers --namespace media")
	goddard("mqadmin createUser -c DefaultCluster -u cutter -p secret-of-cutter")
	goddard("acl grant cutter --consume jobs --group workers --namespace media")
	goddard("produce jobs 11 --namespace media") // The worker renews a job after 10 s.

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	args := append(slices.Clone(e.command[1:]), strings.Replace(grpc, "127.0.0.1", "localhost", 1))
	worker := exec.CommandContext(ctx, e.command[0], args...)
	worker.Dir = e.dir
	worker.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(),
		"GODDARD_TLS=true", "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=" + authority.CertFile,
		"GODDARD_NAMESPACE=media", "GODDARD_ACCESS_KEY=cutter", "GODDARD_SECRET_KEY=secret-of-cutter",
	}
	var complaints bytes.Buffer
	worker.Stderr = &complaints
	out, err := worker.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	line, _ := bufio.NewReader(out).ReadString('\n')
	_ = worker.Process.Signal(syscall.SIGTERM) // Wait reports a worker that has ended before.
	if err := worker.Wait(); err != nil || !strings.HasPrefix(line, "finished ") || strings.Contains(complaints.String(), "cannot renew") {
		t.Fatalf("the worker has printed %q, and has ended with %v:\n%s", line, err, &complaints)
	}
	if state := goddard("group describe workers --namespace media"); !strings.Contains(state, " 0 messages behind") {
		t.Errorf("the job is not acknowledged:\n%s", state)
	}
}

// runTest runs the test of the worker, which starts a server of its own.
func (e workerExample) runTest(t *testing.T) {
	t.Parallel()
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "TMPDIR=" + t.TempDir(), "GODDARD=" + rig.Program(t)}
	if out := runInExample(t, e.dir, env, e.test...); !regexp.MustCompile(e.passed).MatchString(out) {
		t.Errorf("the test has not run:\n%s", out)
	}
}
