// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// generations are the versions of the Java client.
var generations = []string{"v5", "v4"}

// jvm is a running interop.Main with its input and output.
type jvm struct {
	in     io.WriteCloser
	out    *bufio.Scanner
	stderr bytes.Buffer
	cmd    *exec.Cmd
}

func startJVM(t *testing.T, generation string, args ...string) *jvm {
	t.Helper()
	return launchJVM(t, rig.JavaClient(t, generation, args...))
}

// patientJava has the options with which a Java client waits long for its first request.
var patientJava = []string{"-Dinterop.apiTimeout=20000", "-Dcom.rocketmq.remoting.client.connect.timeout=20000"}

// launchJVM starts a java command, and kills it when the test ends.
func launchJVM(t *testing.T, cmd *exec.Cmd) *jvm {
	t.Helper()
	j := &jvm{cmd: cmd}
	// Unlike a peer, this JVM is not started again if its first request, during which it loads classes, is slow.
	j.cmd.Args = slices.Insert(j.cmd.Args, 1, patientJava...)
	j.cmd.Stderr = &j.stderr
	var err error
	if j.in, err = j.cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	stdout, err := j.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	j.out = bufio.NewScanner(stdout)
	j.out.Buffer(nil, 16<<20)
	if err := j.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	limit := time.AfterFunc(5*time.Minute, func() { _ = j.cmd.Process.Kill() })
	t.Cleanup(func() {
		limit.Stop()
		_ = j.cmd.Process.Kill()
		_ = j.cmd.Wait()
		if t.Failed() {
			t.Logf("java: %s", rig.Tail(j.stderr.Bytes(), 4000))
		}
	})
	return j
}

func TestJava(t *testing.T) {
	for _, generation := range generations {
		t.Run(generation, func(t *testing.T) {
			t.Parallel()
			for _, group := range [][]string{
				{"send", "batch", "content", "pull"},
				{"clustering", "broadcasting"},
				{"restartBroker", "restartNameServer"},
			} {
				s := rig.Start(t)
				runJava(t, s, generation, group)
			}
		})
	}
}

// runJava runs scenarios in one JVM, each as a subtest. It restarts servers when a scenario requests it.
func runJava(t *testing.T, s rig.Server, generation string, scenarios []string) {
	t.Helper()
	j := startJVM(t, generation, append([]string{s.NameServer()}, scenarios...)...)
	for _, name := range scenarios {
		t.Run(name, func(t *testing.T) {
			for j.out.Scan() {
				line, ok := strings.CutPrefix(j.out.Text(), "@")
				if !ok {
					continue
				}
				switch {
				case line == "passed "+name:
					return
				case strings.HasPrefix(line, "failed "+name+" "):
					t.Fatal(line)
				case strings.HasPrefix(line, "passed "), strings.HasPrefix(line, "failed "):
					// result of a scenario that -run excludes; the JVM runs all of them
				case line == "restart-broker":
					j.answer(s.RestartBroker())
				case line == "restart-nameserver":
					j.answer(s.RestartNameServer())
				default:
					t.Fatalf("unexpected output of the scenario: %q", line)
				}
			}
			t.Fatalf("the JVM exited: %v", j.out.Err())
		})
	}
}

func (j *jvm) answer(err error) {
	if err != nil {
		fmt.Fprintln(j.in, strings.ReplaceAll(err.Error(), "\n", " "))
		return
	}
	fmt.Fprintln(j.in, "ok")
}

// A 4.9 and a 5.5 client in one consumer group share the queues of a topic.
func TestJavaGenerationsTogether(t *testing.T) {
	s := rig.Start(t)
	sender := startJVM(t, "v5", s.NameServer(), "sender", "Together")
	sender.expect(t, "ready")
	sent := sender.send(t, 80) // creates the topic
	members := map[string]*jvm{}
	for _, g := range generations {
		members[g] = startJVM(t, g, s.NameServer(), "member", "Together", "TogetherGroup")
		members[g].expect(t, "ready")
	}
	deadline := time.Now().Add(2 * time.Minute)
	for {
		counts, total, all := map[string]int{}, 0, true
		for g, m := range members {
			counts[g] = m.count(t)
			total += counts[g]
			all = all && counts[g] > 0
		}
		if all && total >= sent {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d messages sent, the members got %v", sent, counts)
		}
		if !all {
			sent += sender.send(t, 80)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (j *jvm) send(t *testing.T, n int) int {
	t.Helper()
	fmt.Fprintln(j.in, n)
	j.expect(t, "sent")
	return n
}

func (j *jvm) count(t *testing.T) int {
	t.Helper()
	fmt.Fprintln(j.in, "count")
	n := 0
	if _, err := fmt.Sscanf(j.expect(t, "got"), "got %d", &n); err != nil {
		t.Fatal(err)
	}
	return n
}

// expect reads the next line of output for the test. It must begin with prefix.
func (j *jvm) expect(t *testing.T, prefix string) string {
	t.Helper()
	for j.out.Scan() {
		if line, ok := strings.CutPrefix(j.out.Text(), "@"); ok {
			if strings.HasPrefix(line, prefix) {
				return line
			}
			t.Fatalf("got %q from the JVM, want %q", line, prefix)
		}
	}
	t.Fatalf("no output %q, the JVM exited: %v", prefix, j.out.Err())
	return ""
}
