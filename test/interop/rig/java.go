// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rig

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// javaBuilds has a function for each version of the Java client that was compiled. Each is a Maven profile with its own directory of jars.
var javaBuilds sync.Map

// JavaClient returns the command that runs interop.Main, in the directory java, with a version of the client: v4 or v5.
func JavaClient(t *testing.T, version string, args ...string) *exec.Cmd {
	t.Helper()
	return JavaProgram(t, version, "interop.Main", args...)
}

// JavaProgram is like JavaClient, but runs main, which is the name of a class or the path of a source file.
func JavaProgram(t *testing.T, version, main string, args ...string) *exec.Cmd {
	t.Helper()
	build, _ := javaBuilds.LoadOrStore(version, sync.OnceValues(func() (string, error) { return buildJava(version) }))
	dir, err := build.(func() (string, error))()
	if err != nil {
		t.Fatal(err)
	}
	home := t.TempDir() // log files, local offsets
	return exec.Command("java", append([]string{"-Xmx512m", "-XX:TieredStopAtLevel=1", "-Duser.home=" + home,
		"-Drocketmq.client.logUseSlf4j=false", "-Drocketmq.home.dir=" + rocketmqHome(t, home),
		"--add-exports=java.base/jdk.internal.ref=ALL-UNNAMED", "--add-opens=java.base/java.nio=ALL-UNNAMED", "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
		"-cp", filepath.Join(dir, "classes") + ":" + filepath.Join(dir, "lib", "*"), main}, args...)...)
}

// buildJava compiles interop.Main and returns the directory with the result.
func buildJava(version string) (string, error) {
	root, err := repository()
	if err != nil {
		return "", err
	}
	cmd := exec.Command("mvn", "-q", "-B", "-P"+version, "compile")
	cmd.Dir = filepath.Join(root, "test", "interop", "java")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("mvn -P%s compile: %w\n%s", version, err, Tail(out, 3000))
	}
	return filepath.Join(cmd.Dir, "target", version), nil
}

// repository returns the root directory of the repository.
func repository() (string, error) {
	root, err := exec.Command("git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return "", fmt.Errorf("find the repository: %w", err)
	}
	return strings.TrimSpace(string(root)), nil
}

// rocketmqHome creates a directory with the logging configuration that mqadmin 4.x requires.
func rocketmqHome(t *testing.T, dir string) string {
	t.Helper()
	conf := filepath.Join(dir, "home", "conf")
	if err := os.MkdirAll(conf, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(conf, "logback_tools.xml"), []byte("<configuration/>"), 0o644); err != nil {
		t.Fatal(err)
	}
	return filepath.Dir(conf)
}
