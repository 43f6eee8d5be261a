// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/test/interop/rig"
)

// Java's gRPC client gets another kind of checksum for large bodies, and drops a message whose checksum it finds wrong.
func TestJavaGRPCClientAcceptsLargeBodies(t *testing.T) {
	const messages = 64 // so that some checksums begin with a zero
	worker := grpcJava(t, "GrpcOrdered")
	t.Parallel()
	addr, grpc := rig.StartSingle(t)
	var lines strings.Builder
	for i := range messages {
		fmt.Fprintf(&lines, "%d%s\n", i, strings.Repeat("x", 20_000))
	}
	file := filepath.Join(t.TempDir(), "bodies")
	if err := os.WriteFile(file, []byte(lines.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	rig.Goddard(t, "topic", "create", "Large", "-n", addr)
	rig.Goddard(t, "group", "create", "Large", "-n", addr)
	rig.Goddard(t, "offset", "reset", "Large", "Large", "--to", "latest", "--yes", "-n", addr)
	rig.Goddard(t, "produce", "Large", "--file", file, "-n", addr)

	worker.Args = append(worker.Args, grpc, "Large", "worker")
	stdin, inErr := worker.StdinPipe()
	stdout, outErr := worker.StdoutPipe()
	if err := errors.Join(inErr, outErr, worker.Start()); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = stdin.Close() // The worker ends with its input.
		_, _ = io.Copy(io.Discard, stdout)
		_ = worker.Wait()
	}()
	defer time.AfterFunc(2*time.Minute, func() { _ = worker.Process.Kill() }).Stop()
	consumed := 0
	for output := bufio.NewScanner(stdout); consumed < messages && output.Scan(); {
		if strings.HasPrefix(output.Text(), "@consumed ") {
			consumed++
		}
	}
	if consumed != messages {
		t.Errorf("the client has consumed %d of %d messages", consumed, messages)
	}
}
