// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// The clients that a peer can use.
const (
	javaV5 = "java-5.5.1"
	javaV4 = "java-4.9.8"
	goV2   = "go-v2"
	goSDK  = "sdk" // Goddard's own client
)

// peer is a process with one client, a consumer ("worker") or a producer ("load"). It reports each message in a line of
// output, which is recorded in a ledger. It is a separate process so that a test can kill it.
type peer struct {
	t      *testing.T
	client string
	number int // in the ledger
	ledger *ledger
	cmd    *exec.Cmd
	in     io.WriteCloser
	stderr bytes.Buffer

	ready, ended chan struct{}

	mu     sync.Mutex
	ending bool // the test ends it
	err    error
}

// startPeer starts a peer: "worker TOPIC GROUP MODE FAIL MAX", "load TOPIC PREFIX KEYS PAUSE [DELAY [ROUTES]]", "async TOPIC PREFIX PAUSE",
// "transactions TOPIC GROUP ROLE" or "timed TOPIC" (see Worker.java, Load.java, AsyncLoad.java, Transactions.java and Timed.java;
// golang_peer_test.go and golang_timed_peer_test.go do the same in Go). It does not wait until the client has started.
func startPeer(t *testing.T, s interface{ NameServer() string }, l *ledger, client string, words ...any) *peer {
	t.Helper()
	args := strings.Fields(fmt.Sprintln(words...))
	var cmd *exec.Cmd
	switch client {
	case javaV5:
		cmd = rig.JavaClient(t, "v5", append([]string{s.NameServer()}, args...)...)
	case javaV4:
		cmd = rig.JavaClient(t, "v4", append([]string{s.NameServer()}, args...)...)
	default:
		cmd = exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), peerVariable+"="+strings.Join(append([]string{client, s.NameServer()}, args...), " "))
	}
	return runPeer(t, l, client, args[0], cmd)
}

// runPeer is like startPeer, for any command that speaks as a peer does.
func runPeer(t *testing.T, l *ledger, client, role string, cmd *exec.Cmd) *peer {
	t.Helper()
	p := &peer{t: t, client: client, cmd: cmd, ledger: l, ready: make(chan struct{}), ended: make(chan struct{})}
	p.number = l.join(client + " " + role)
	out, err := p.start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			t.Logf("%d %s: %s", p.number, client, rig.Tail(p.stderr.Bytes(), 3000))
		}
	})
	go p.listen(out)
	return p
}

func (p *peer) start() (io.Reader, error) {
	p.cmd.Stderr = &p.stderr
	var err error
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return out, p.cmd.Start()
}

// maxStarts limits how often a peer is started again if its client does not get ready. Clients exit if their first
// request is not answered within 3 s, which happens when ten JVMs start on two cores. From its second start on,
// a Java client waits longer, because the machine may stay that busy.
const maxStarts = 5

// listen records the output of the peer until it exits.
func (p *peer) listen(out io.Reader) {
	defer close(p.ended)
	ready := false
	for starts := 1; ; starts++ {
		lines := bufio.NewScanner(out)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			line, ok := strings.CutPrefix(lines.Text(), "@")
			switch {
			case !ok:
			case line == "ready":
				ready = true
				close(p.ready)
			default:
				p.ledger.note(p.number, line)
			}
		}
		if out = p.restart(p.cmd.Wait(), !ready && starts < maxStarts); out == nil {
			return
		}
	}
}

// restart starts a peer again that exited with err, if mayRestart is set. It returns nil if the peer was not started.
func (p *peer) restart(err error, mayRestart bool) (out io.Reader) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ending {
		return nil
	}
	if mayRestart {
		env := append(p.cmd.Environ(), "JDK_JAVA_OPTIONS="+os.Getenv("JDK_JAVA_OPTIONS")+" "+strings.Join(patientJava, " "))
		p.cmd = exec.Command(p.cmd.Args[0], p.cmd.Args[1:]...)
		p.cmd.Env = env
		if out, err = p.start(); err == nil {
			return out
		}
	}
	p.err = fmt.Errorf("%s exited unexpectedly: %v", p.client, err)
	p.ledger.fail(p.err)
	return nil
}

// awaitReady waits until the client has started.
func (p *peer) awaitReady() {
	p.t.Helper()
	select {
	case <-p.ready:
	case <-p.ended:
		p.t.Fatal(p.err)
	case <-time.After(5 * time.Minute):
		p.t.Fatalf("client %s does not start", p.client)
	}
}

func (p *peer) expectEnd() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ending = true
}

// kill kills the peer with SIGKILL. When it returns, all output of the peer is in the ledger.
func (p *peer) kill() {
	p.mu.Lock()
	p.ending = true
	_ = p.cmd.Process.Kill()
	p.mu.Unlock()
	<-p.ended
}

// pause freezes the peer for a time. It does not block.
func (p *peer) pause(d time.Duration) {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	process := p.cmd.Process
	if err := process.Signal(syscall.SIGSTOP); err != nil {
		p.t.Fatalf("client %s: %v", p.client, err)
	}
	time.AfterFunc(d, func() { _ = process.Signal(syscall.SIGCONT) })
}

// write sends a line of input to the peer.
func (p *peer) write(words ...any) {
	p.t.Helper()
	if _, err := fmt.Fprintln(p.in, words...); err != nil {
		p.t.Fatalf("client %s: %v", p.client, err)
	}
}

// leave closes the input of the peer and waits until it exits.
func (p *peer) leave() {
	p.t.Helper()
	p.expectEnd()
	_ = p.in.Close()
	select {
	case <-p.ended:
	case <-time.After(60 * time.Second):
		p.t.Fatalf("client %s does not exit", p.client)
	}
}
