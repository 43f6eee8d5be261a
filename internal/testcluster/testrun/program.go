// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testrun

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// Program returns the path of the goddard binary: E2E_BINARY, or else one that the first call builds.
func Program(t testing.TB) string {
	t.Helper()
	path, err := program()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// RemoveProgram removes what Program has built. Call it from TestMain, after the tests.
func RemoveProgram() { _ = os.RemoveAll(buildDir) }

var buildDir string

var program = sync.OnceValues(func() (path string, err error) {
	if path = os.Getenv("E2E_BINARY"); path != "" {
		return filepath.Abs(path)
	}
	if buildDir, err = os.MkdirTemp("", "goddard-program"); err != nil {
		return "", err
	}
	// The environment stays that of go test. With another CGO_ENABLED, nearly all packages would be compiled again.
	path = filepath.Join(buildDir, "goddard")
	if out, err := exec.Command("go", "build", "-ldflags=-w", "-o", path, "github.com/goddard-mq/goddard/cmd/goddard").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build goddard: %w\n%s", err, out)
	}
	return path, nil
})
