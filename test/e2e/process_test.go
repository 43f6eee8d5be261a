// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// maxWait limits every wait. It is long because the machine may be busy.
const maxWait = time.Minute

func TestMain(m *testing.M) {
	testrun.Parallelize()
	code := m.Run()
	if buildDir != "" {
		_ = os.RemoveAll(buildDir)
	}
	os.Exit(code)
}

var buildDir string

// binaryPath returns the path of the goddard binary and builds it if necessary.
var binaryPath = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("E2E_BINARY"); path != "" {
		return filepath.Abs(path)
	}
	dir, err := os.MkdirTemp("", "goddard-e2e")
	if err != nil {
		return "", err
	}
	buildDir = dir
	path := filepath.Join(dir, "goddard")
	build := exec.Command("go", "build", "-o", path, "../../cmd/goddard")
	build.Env = append(os.Environ(), "CGO_ENABLED=0") // as in the packages
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build goddard: %w\n%s", err, out)
	}
	return path, nil
})

func goddard(t testing.TB) string {
	t.Helper()
	path, err := binaryPath()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// environ returns the environment without the variables that configure goddard.
func environ() []string {
	var out []string
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "GODDARD_") && !strings.HasPrefix(v, "NAMESRV_ADDR=") {
			out = append(out, v)
		}
	}
	return out
}

// process is a goddard server process. It can be stopped and started again; log collects the output of all runs.
type process struct {
	env []string // further variables, as NAME=VALUE

	t    testing.TB
	args []string
	log  lockedBuffer

	mu     sync.Mutex
	cmd    *exec.Cmd
	exited chan struct{} // closed when the process has ended
}

// newProcess prepares a process without starting it. It is killed when the test ends.
func newProcess(t testing.TB, args ...string) *process {
	t.Helper()
	p := &process{t: t, args: append([]string{goddard(t)}, args...)}
	t.Cleanup(func() {
		p.kill()
		if fault := crashed.FindString(p.log.String()); fault != "" {
			t.Errorf("the process crashed: %q", fault)
		}
		if t.Failed() {
			t.Logf("goddard %s:\n%s", strings.Join(args, " "), tail(p.log.String(), 8000))
		}
	})
	return p
}

// crashed matches the output of the Go runtime when a program crashes or has a data race.
var crashed = regexp.MustCompile(`(?m)^(panic:|fatal error:|unexpected fault address|SIG[A-Z]+:|WARNING: DATA RACE|goroutine \d+ \[).*`)

func (p *process) start() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	cmd := exec.Command(p.args[0], p.args[1:]...)
	cmd.Env = append(environ(), p.env...)
	cmd.Stdout, cmd.Stderr = &p.log, &p.log
	cmd.SysProcAttr = killWithParent()
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(exited)
	}()
	p.cmd, p.exited = cmd, exited
	return nil
}

func (p *process) running() (*exec.Cmd, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cmd, p.exited
}

// kill ends the process with SIGKILL if it is running.
func (p *process) kill() {
	if cmd, exited := p.running(); cmd != nil {
		_ = cmd.Process.Kill()
		<-exited
	}
}

// terminate sends SIGTERM and waits for the process to exit. It returns how long that took and the exit code.
func (p *process) terminate() (time.Duration, int) {
	p.t.Helper()
	cmd, exited := p.running()
	began := time.Now()
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatalf("SIGTERM: %v", err)
	}
	select {
	case <-exited:
	case <-time.After(maxWait):
		p.t.Fatal("the process does not exit after SIGTERM")
	}
	return time.Since(began), cmd.ProcessState.ExitCode()
}

// stop sends SIGTERM and waits for the process to exit. The exit code must be 0.
func (p *process) stop() {
	p.t.Helper()
	if _, code := p.terminate(); code != 0 {
		p.t.Fatalf("exit code %d after SIGTERM", code)
	}
}

// rss returns the resident memory of the process in bytes.
func (p *process) rss() int64 {
	p.t.Helper()
	return p.memory("VmRSS")
}

// memory returns a size from /proc/PID/status in bytes.
func (p *process) memory(field string) int64 {
	p.t.Helper()
	cmd, _ := p.running()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
	if errors.Is(err, os.ErrNotExist) {
		p.t.Skip("needs /proc to read the memory of another process")
	}
	for line := range strings.Lines(string(status)) {
		if rest, ok := strings.CutPrefix(line, field+":"); ok {
			kb, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(rest), "kB")), 10, 64)
			if err != nil {
				p.t.Fatalf("%s: %v", field, err)
			}
			return kb << 10
		}
	}
	p.t.Fatalf("no %s", field)
	return 0
}

// lockedBuffer is a buffer that a process writes while the test reads it.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

func (b *lockedBuffer) Len() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Len()
}

func tail(s string, n int) string {
	if len(s) > n {
		return "..." + s[len(s)-n:]
	}
	return s
}

// eventually polls until reached returns true. The test fails after maxWait.
func eventually(t testing.TB, what string, reached func() bool) {
	t.Helper()
	for end := time.Now().Add(maxWait); !reached(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for: %s", what)
		}
	}
}
