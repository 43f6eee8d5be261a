// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// patience is the longest wait for anything. It is generous, because the machine may be busy.
const patience = 5 * time.Minute

var (
	// programs is the directory with helm, kubectl, etcd, kube-apiserver and kube-controller-manager.
	programs = os.Getenv("E2E_KUBERNETES")
	// workDir holds the files of the control plane and of all pods. It is set only inside the new namespaces.
	workDir = os.Getenv("E2E_KUBERNETES_WORK")

	nodes *kubelet
)

func TestMain(m *testing.M) {
	switch {
	case programs == "": // newRelease skips the tests.
	case workDir == "":
		os.Exit(runIsolated())
	default:
		if err := startCluster(); err != nil {
			log.Fatal(err)
		}
	}
	os.Exit(m.Run())
}

// runIsolated runs this program again in new namespaces, and returns its exit code.
func runIsolated() int {
	dir, err := os.MkdirTemp("", "goddard-kubernetes")
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	runtime.LockOSThread() // Pdeathsig is bound to the thread.
	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Env = append(os.Environ(), "E2E_KUBERNETES_WORK="+dir)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID,
		Pdeathsig:  syscall.SIGKILL,
	}
	if err := cmd.Start(); err != nil {
		log.Printf("cannot create namespaces, which needs the user root: %v", err)
		return 1
	}
	if err := cmd.Wait(); err != nil {
		return 1
	}
	return 0
}

func startCluster() error {
	if os.Getpid() != 1 {
		return errors.New("E2E_KUBERNETES_WORK is set outside of the namespaces: remove the variable")
	}
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make the mounts private: %w", err)
	}
	if err := syscall.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	if err := createBridge(); err != nil {
		return err
	}
	if err := startControlPlane(); err != nil {
		return err
	}
	if err := startServices(); err != nil {
		return err
	}
	var err error
	nodes, err = startKubelet()
	return err
}

const kubeconfig = `
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: "` + apiServer + `", insecure-skip-tls-verify: true}}]
users: [{name: test, user: {token: ` + apiToken + `}}]
`

func startControlPlane() error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	for name, content := range map[string][]byte{
		"account.key": pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}),
		"tokens":      []byte(apiToken + ",admin,1,system:masters\n"),
		"kubeconfig":  []byte(kubeconfig),
	} {
		if err := os.WriteFile(filepath.Join(workDir, name), content, 0o600); err != nil {
			return err
		}
	}
	if err := startDaemon("etcd --data-dir etcd --unsafe-no-fsync"); err != nil {
		return err
	}
	err = startDaemon(`kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certs --token-auth-file tokens
		--bind-address 127.0.0.1 --advertise-address 127.0.0.1 --endpoint-reconciler-type none
		--service-cluster-ip-range 10.96.0.0/16 --service-account-issuer test
		--service-account-key-file account.key --service-account-signing-key-file account.key`)
	if err != nil {
		return err
	}
	err = poll(context.Background(), func() error { return get("/api/v1/namespaces/default", new(object)) })
	if err != nil {
		return fmt.Errorf("the API server does not start: %w\n%s", err, tail(filepath.Join(workDir, "kube-apiserver.log")))
	}
	return startDaemon(`kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --controllers
		statefulset,disruption,serviceaccount,endpointslice,job,garbagecollector,pvc-protection`)
}

// startDaemon starts a program of the control plane. The program ends with the process namespace.
func startDaemon(line string) error {
	args := strings.Fields(line)
	output, err := os.Create(filepath.Join(workDir, args[0]+".log"))
	if err != nil {
		return err
	}
	defer func() { _ = output.Close() }()
	cmd := tool(context.Background(), args...)
	cmd.Dir = workDir
	cmd.Stdout = output
	cmd.Stderr = output
	return cmd.Start()
}

// tool returns a command that can reach only the cluster of the tests.
func tool(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(programs, args[0]), args[1:]...)
	cmd.Env = []string{"HOME=" + workDir, "KUBECONFIG=" + filepath.Join(workDir, "kubeconfig")}
	return cmd
}

// poll repeats a check until it succeeds. When patience has run out, poll returns the last error.
func poll(ctx context.Context, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		err := check()
		if err == nil || !sleep(ctx, time.Second) {
			return err
		}
	}
}

// sleep waits for a time, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// tail returns the last lines of a log file.
func tail(path string) string {
	text, _ := os.ReadFile(path)
	lines := strings.Split(string(text), "\n")
	return strings.Join(lines[max(len(lines)-30, 0):], "\n")
}
