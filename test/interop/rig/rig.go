// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package rig starts the servers for the tests of this module: the built Goddard binary, or the Java server.
package rig

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
)

// Server is a name server and a broker. Each is a separate process, so that a test can kill and restart one of them.
type Server interface {
	NameServer() string
	Broker() string
	KillBroker()              // kill -9
	StopBroker() error        // SIGTERM
	StartBroker() error       // after KillBroker or StopBroker, with the same data
	RestartBroker() error     // KillBroker and StartBroker
	RestartNameServer() error // kill -9 and start
	Store() string            // the broker's store directory
}

// Start starts the server that the environment selects (INTEROP_SERVER=oracle selects the Java server) and stops it
// when the test ends. set contains broker settings as key=value.
func Start(t *testing.T, set ...string) Server {
	t.Helper()
	if os.Getenv("INTEROP_SERVER") == "oracle" {
		return StartJava(t, set...)
	}
	return StartGoddard(t, set...)
}

// built returns the path of the Goddard binary: E2E_BINARY, or a binary that is built once per run.
var built = sync.OnceValues(func() (string, error) {
	if b := os.Getenv("E2E_BINARY"); b != "" {
		return b, nil
	}
	dir, err := os.MkdirTemp("", "goddard-bin")
	if err != nil {
		return "", err
	}
	root, err := repository()
	if err != nil {
		return "", err
	}
	b := filepath.Join(dir, "goddard")
	build := exec.Command("go", "build", "-o", b, "./cmd/goddard")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build goddard: %w\n%s", err, out)
	}
	return b, nil
})

// Goddard runs a command of the built binary and returns its output.
func Goddard(t *testing.T, args ...string) string {
	t.Helper()
	return GoddardWith(t, nil, args...)
}

// GoddardWith is Goddard with further environment variables.
func GoddardWith(t *testing.T, env []string, args ...string) string {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, bin, args...)
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("goddard %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// process is a child process whose output is printed if the test fails.
type process struct {
	mu   sync.Mutex
	cmd  *exec.Cmd
	args []string
	log  output
	from int // where the output of the last start begins
}

// output is what a running process has printed.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

// Bytes returns a copy of the text.
func (o *output) Bytes() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	return bytes.Clone(o.text.Bytes())
}

func (p *process) start() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cmd = exec.Command(p.args[0], p.args[1:]...)
	p.cmd.Stdout, p.cmd.Stderr = &p.log, &p.log
	p.from = len(p.log.Bytes())
	return p.cmd.Start()
}

// start starts servers and waits until each one reports that it serves. A registration does not prove that: the name server may still have
// the one of a killed process.
func start(servers ...*process) error {
	for _, p := range servers { // servers of a cluster wait for each other
		if err := p.start(); err != nil {
			return err
		}
	}
	end := time.Now().Add(60 * time.Second)
	for _, p := range servers {
		for !p.started() {
			if time.Now().After(end) {
				return fmt.Errorf("%s does not start", strings.Join(p.args, " "))
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	return nil
}

// started reports whether the server has printed its banner since the last start.
func (p *process) started() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return bytes.Contains(p.log.Bytes()[p.from:], []byte(" started in "))
}

func (p *process) kill() { _ = p.end(syscall.SIGKILL) }

// signal sends a signal to the process.
func (p *process) signal(s syscall.Signal) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.cmd.Process.Signal(s)
}

// end sends a signal and waits until the process has exited.
func (p *process) end(signal syscall.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil || p.cmd.Process == nil {
		return errors.New("the process was not started")
	}
	_ = p.cmd.Process.Signal(signal)
	return p.cmd.Wait()
}

type goddard struct {
	ns, addr, data     string
	nameserver, broker *process
}

// StartGoddard starts the built Goddard binary and stops it when the test ends.
func StartGoddard(t *testing.T, set ...string) Server {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	ns := FreeAddr(t)
	p := &process{args: []string{bin, "nameserver", "--data", t.TempDir(), "--nameserver-listen", ns, "--http-listen", "127.0.0.1:0"}}
	startAll(t, []*process{p})
	g := startBroker(t, ns, set...)
	g.nameserver = p
	if err := registered(ns); err != nil {
		t.Fatal(err)
	}
	return g
}

// StartBroker starts a Goddard broker that registers with the name server of another server, and stops it when the test ends. It does not
// wait for the registration.
func StartBroker(t *testing.T, nameServer string, set ...string) Server {
	t.Helper()
	return startBroker(t, nameServer, set...)
}

func startBroker(t *testing.T, nameServer string, set ...string) *goddard {
	t.Helper()
	bin, err := built()
	if err != nil {
		t.Fatal(err)
	}
	g := &goddard{ns: nameServer, addr: freeBrokerAddr(t, 1), data: t.TempDir()}
	args := []string{bin, "broker", "-n", g.ns, "--data", g.data, "--broker-listen", g.addr,
		"--http-listen", "127.0.0.1:0", "--set", "brokerName=broker-a"}
	for _, kv := range set {
		args = append(args, "--set", kv)
	}
	g.broker = &process{args: args}
	startAll(t, []*process{g.broker})
	return g
}

func (g *goddard) NameServer() string { return g.ns }
func (g *goddard) Store() string      { return filepath.Join(g.data, "store") }
func (g *goddard) Broker() string     { return g.addr }

func (g *goddard) KillBroker() { g.broker.kill() }

func (g *goddard) StopBroker() error { return g.broker.end(syscall.SIGTERM) }

func (g *goddard) StartBroker() error {
	if err := start(g.broker); err != nil {
		return err
	}
	return registered(g.ns)
}

func (g *goddard) RestartBroker() error {
	g.KillBroker()
	return g.StartBroker()
}

func (g *goddard) RestartNameServer() error {
	g.nameserver.kill()
	if err := start(g.nameserver); err != nil {
		return err
	}
	return registered(g.ns)
}

// oracle is the Java server, started by a script.
type oracle struct {
	script, dir string
	port        int
	set         []string
}

// newOracle returns a Java server that is not started yet. Its processes are killed when the test ends.
func newOracle(t *testing.T, set []string) *oracle {
	t.Helper()
	root, err := repository()
	if err != nil {
		t.Fatal(err)
	}
	o := &oracle{script: filepath.Join(root, "test", "oracle", "oracle"), dir: t.TempDir(), set: set}
	t.Cleanup(func() {
		_ = o.run("kill", o.dir) // also if only one of the servers starts
		if t.Failed() {
			o.logProblems(t)
		}
	})
	return o
}

// javaProblem matches a warning or an error in Java's log, with the exception that follows it.
var javaProblem = regexp.MustCompile(`(?m)^\S+ \S+ (WARN|ERROR) .*\n([a-z].*\n)?`)

// logProblems prints the broker's last warnings and errors, because its directory is deleted with the test.
func (o *oracle) logProblems(t *testing.T) {
	t.Helper()
	for _, name := range []string{"logs/rocketmqlogs/broker.log", "broker.out"} { // of RocketMQ 5, and of 4
		text, _ := os.ReadFile(filepath.Join(o.dir, name)) // The broker may not have started.
		if found := javaProblem.FindAll(text, -1); len(found) > 0 {
			t.Logf("Java's broker in %s:\n%s", o.dir, bytes.Join(found[max(len(found)-20, 0):], nil))
		}
	}
}

// StartJava starts the Java server and stops it when the test ends.
func StartJava(t *testing.T, set ...string) Server {
	t.Helper()
	o := newOracle(t, set)
	o.port = testport.Claim(t, 8, 10, 11) // the broker's VIP, main and replication ports
	if err := o.run(append([]string{"start", "5", o.dir, fmt.Sprint(o.port)}, set...)...); err != nil {
		t.Fatal(err)
	}
	return o
}

func (o *oracle) NameServer() string { return fmt.Sprintf("127.0.0.1:%d", o.port) }
func (o *oracle) Store() string      { return filepath.Join(o.dir, "store") }
func (o *oracle) Broker() string     { return fmt.Sprintf("127.0.0.1:%d", o.port+10) }

func (o *oracle) run(args ...string) error {
	out, err := exec.Command(o.script, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", o.script, strings.Join(args, " "), err, out)
	}
	return nil
}

func (o *oracle) kill(name string) { _ = o.end(name, syscall.SIGKILL) }

// end sends a signal to a server and waits until its process has exited.
func (o *oracle) end(name string, signal syscall.Signal) error {
	b, _ := os.ReadFile(filepath.Join(o.dir, name+".pid"))
	pid := 0
	if n, _ := fmt.Sscan(string(b), &pid); n != 1 || pid <= 1 {
		return fmt.Errorf("no process id of %s in %s", name, o.dir)
	}
	_ = syscall.Kill(pid, signal)
	for end := time.Now().Add(60 * time.Second); syscall.Kill(pid, 0) == nil; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			return fmt.Errorf("%s does not exit after signal %v", name, signal)
		}
	}
	return nil
}

func (o *oracle) KillBroker() { o.kill("broker") }

func (o *oracle) StopBroker() error { return o.end("broker", syscall.SIGTERM) }

func (o *oracle) RestartBroker() error {
	o.KillBroker()
	return o.StartBroker()
}

func (o *oracle) StartBroker() error {
	if err := o.run(append([]string{"broker", "5", o.dir, fmt.Sprint(o.port + 10), o.NameServer()}, o.set...)...); err != nil {
		return err
	}
	return registered(o.NameServer())
}

func (o *oracle) RestartNameServer() error {
	o.kill("namesrv")
	if err := o.run("namesrv", "5", o.dir, fmt.Sprint(o.port)); err != nil {
		return err
	}
	return registered(o.NameServer())
}

// slaveSettings make a broker a slave.
var slaveSettings = []string{"brokerRole=SLAVE", "brokerId=1"}

// StartSlave starts a Goddard broker as a slave of the broker of a server, and stops it when the test ends. It returns the slave's store
// directory.
func StartSlave(t *testing.T, of Server, set ...string) (store string) {
	t.Helper()
	return StartBroker(t, of.NameServer(), slices.Concat(slaveSettings, set)...).Store()
}

// StartJavaSlave is like StartSlave, but starts a Java broker.
func StartJavaSlave(t *testing.T, of Server, set ...string) (store string) {
	t.Helper()
	o := newOracle(t, slices.Concat(slaveSettings, set))
	_, port, _ := net.SplitHostPort(freeBrokerAddr(t, 1))
	if err := o.run(append([]string{"broker", "5", o.dir, port, of.NameServer()}, o.set...)...); err != nil {
		t.Fatal(err)
	}
	return o.Store()
}

// FreeAddr returns a loopback address with a free port and reserves it.
func FreeAddr(t *testing.T) string {
	t.Helper()
	return testport.Addr(testport.Claim(t))
}

// defaultGroups is the number of broker groups in a cluster that starts without --groups.
const defaultGroups = 3

// freeBrokerAddr returns the address for the first broker of a server, and reserves the ports of all its brokers.
func freeBrokerAddr(t *testing.T, brokers int) string {
	t.Helper()
	return testport.Addr(testport.ClaimBrokers(t, brokers))
}

// registered waits until a broker has registered with the name server, which then has a route for the cluster topic.
func registered(ns string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	for {
		ok, err := HasRoute(ctx, ns, "DefaultCluster")
		if ok {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(fmt.Errorf("no broker registered with %s", ns), err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// HasRoute reports whether a name server has a route for a topic.
func HasRoute(ctx context.Context, ns, topic string) (bool, error) {
	header, _, err := Call(ctx, ns, 105, map[string]string{"topic": topic}, nil)
	return err == nil && header.Code == 0, err
}

// Header is the JSON header of a command.
type Header struct {
	Code      int               `json:"code"`
	Flag      int               `json:"flag"`
	Language  string            `json:"language"`
	Opaque    int               `json:"opaque"`
	Remark    string            `json:"remark,omitempty"`
	Version   int               `json:"version"`
	ExtFields map[string]string `json:"extFields,omitempty"`
}

// Call sends a request on a new connection and returns the header and the body of the response. It fails after 10 s.
func Call(ctx context.Context, addr string, code int, fields map[string]string, body []byte) (Header, []byte, error) {
	var answer Header
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var d net.Dialer
	c, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return answer, nil, err
	}
	defer c.Close()
	deadline, _ := ctx.Deadline()
	_ = c.SetDeadline(deadline)
	h, err := json.Marshal(Header{Code: code, Language: "JAVA", Opaque: 1, Version: 513, ExtFields: fields})
	if err != nil {
		return answer, nil, err
	}
	frame := binary.BigEndian.AppendUint32(nil, uint32(4+len(h)+len(body)))
	frame = binary.BigEndian.AppendUint32(frame, uint32(len(h)))
	if _, err := c.Write(slices.Concat(frame, h, body)); err != nil {
		return answer, nil, err
	}
	var lengths [8]byte
	if _, err := io.ReadFull(c, lengths[:]); err != nil {
		return answer, nil, err
	}
	rest := make([]byte, binary.BigEndian.Uint32(lengths[:])-4)
	if _, err := io.ReadFull(c, rest); err != nil {
		return answer, nil, err
	}
	n := binary.BigEndian.Uint32(lengths[4:])
	return answer, rest[n:], json.Unmarshal(rest[:n], &answer)
}

// Tail returns the last n bytes of b.
func Tail(b []byte, n int) []byte {
	if len(b) > n {
		return b[len(b)-n:]
	}
	return b
}
