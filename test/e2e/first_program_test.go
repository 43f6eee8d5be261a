// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The Go program in docs/develop/first-program.md compiles, sends a message and receives it.
func TestFirstProgram(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../docs/develop/first-program.md")
	if err != nil {
		t.Fatal(err)
	}
	_, program, _ := strings.Cut(string(text), "```go\n")
	program, _, _ = strings.Cut(program, "```")
	s := start(t, setup{command: "server"})
	dir := t.TempDir()
	source, binary := filepath.Join(dir, "main.go"), filepath.Join(dir, "hello")
	if err := os.WriteFile(source, []byte(strings.ReplaceAll(program, "127.0.0.1:9876", s.nameServer)), 0o600); err != nil {
		t.Fatal(err)
	}
	build := exec.Command("go", "build", "-o", binary, source) // in the directory of the test, so that the import is this module
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	ctx, cancel := context.WithTimeout(t.Context(), maxWait)
	defer cancel()
	hello := exec.CommandContext(ctx, binary)
	hello.Stderr = os.Stderr
	out, err := hello.StdoutPipe()
	if err == nil {
		err = hello.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		cancel()
		_ = hello.Wait()
	}()
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "Hello from Go\n" {
		t.Errorf("printed %q, %v", line, err)
	}
}
