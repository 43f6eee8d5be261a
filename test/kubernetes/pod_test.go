// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// restartDelay is the time between the end of a container and its next start.
const restartDelay = 2 * time.Second

// pod runs the container of a pod, as the kubelet does.
type pod struct {
	*podObject
	logPath string // The file gets the output of the container and of its hook.

	deleted   context.Context // It ends when the pod is deleted.
	killed    context.Context // It ends with the grace period.
	terminate func(grace time.Duration)

	container atomic.Pointer[container]
	process   atomic.Pointer[os.Process] // It is nil while the container does not run.
	broken    atomic.Bool                // The container is not started again.
	signalled atomic.Bool                // The container has got SIGTERM.
	unclean   atomic.Bool                // The container has got SIGTERM, and has not exited with code 0.
}

func newPod(o *podObject) *pod {
	deleted, markDeleted := context.WithCancel(context.Background())
	killed, kill := context.WithCancel(context.Background())
	var once sync.Once
	return &pod{
		podObject: o,
		logPath:   filepath.Join(workDir, o.Metadata.UID+".log"),
		deleted:   deleted,
		killed:    killed,
		terminate: func(grace time.Duration) {
			markDeleted()
			if grace == 0 {
				kill()
			}
			once.Do(func() { time.AfterFunc(grace, kill) })
		},
	}
}

// crash kills the container, and keeps it from starting again.
func (p *pod) crash() {
	p.broken.Store(true)
	if process := p.process.Load(); process != nil {
		_ = process.Kill()
	}
}

// run returns when the pod has been deleted.
func (p *pod) run(images map[string]*image) {
	output, err := os.OpenFile(p.logPath, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = output.Close() }()
	c, err := newContainer(p.podObject, images)
	if err != nil {
		log.Fatalf("create the container of %s: %v", p.path(), err)
	}
	p.container.Store(c)
	p.setStatus(fields{"phase": "Running", "podIP": c.network.addr})
	p.setReady(false)

	phase := "Failed"
	for {
		if !p.broken.Load() {
			err := p.runContainer(c, output)
			_, _ = fmt.Fprintln(output, "kubelet: the container has ended, error:", err)
			p.unclean.Store(p.signalled.Load() && err != nil)
			phase = map[bool]string{true: "Succeeded", false: "Failed"}[err == nil]
		}
		if p.Spec.RestartPolicy == "Never" || !sleep(p.deleted, restartDelay) {
			break
		}
	}
	p.setStatus(fields{"phase": phase})
	<-p.deleted.Done()
	if err := c.network.remove(); err != nil {
		log.Print(err)
	}
	// The API server has already removed a pod that was deleted after its end.
	options := fields{"gracePeriodSeconds": 0, "preconditions": fields{"uid": p.Metadata.UID}}
	_ = call(http.MethodDelete, p.path(), options, nil)
}

// runContainer returns when the main process has ended.
func (p *pod) runContainer(c *container, output *os.File) error {
	cmd, err := c.start(p.killed, c.mainCommand(), output)
	if err != nil {
		return err
	}
	p.process.Store(cmd.Process)
	running, ended := context.WithCancel(context.Background())
	var tasks sync.WaitGroup
	tasks.Go(func() { p.probe(running, c) })
	tasks.Go(func() {
		select {
		case <-p.deleted.Done():
			p.stop(running, c, cmd, output)
		case <-running.Done():
		}
	})
	err = cmd.Wait()
	p.process.Store(nil)
	ended()
	tasks.Wait()
	p.setReady(false)
	return err
}

// stop runs the preStop hook, and sends SIGTERM whatever the result is.
func (p *pod) stop(running context.Context, c *container, main *exec.Cmd, output *os.File) {
	if hook := c.spec.Lifecycle.PreStop.Exec.Command; hook != nil {
		err := c.run(running, hook, output)
		_, _ = fmt.Fprintln(output, "kubelet: the hook has ended, error:", err)
	}
	p.signalled.Store(main.Process.Signal(syscall.SIGTERM) == nil)
}

// probe runs the probes of the container until ctx ends.
func (p *pod) probe(ctx context.Context, c *container) {
	if spec := c.spec.StartupProbe; spec != nil {
		starting, started := context.WithCancel(ctx)
		c.repeatProbe(starting, spec, func(ok bool) {
			if !ok {
				p.restart()
			}
			started()
		})
		started()
	}
	var probes sync.WaitGroup
	if spec := c.spec.LivenessProbe; spec != nil {
		probes.Go(func() {
			c.repeatProbe(ctx, spec, func(ok bool) {
				if !ok {
					p.restart()
				}
			})
		})
	}
	if spec := c.spec.ReadinessProbe; spec != nil {
		c.repeatProbe(ctx, spec, p.setReady)
	}
	probes.Wait()
}

// restart ends a container that has failed a probe. The kubelet runs no such probes for a deleted pod.
func (p *pod) restart() {
	if process := p.process.Load(); process != nil && p.deleted.Err() == nil {
		_ = process.Kill()
	}
}

// repeatProbe runs a probe until ctx ends. It reports each success, and each failure from the threshold on.
func (c *container) repeatProbe(ctx context.Context, spec *probeSpec, report func(ok bool)) {
	url := ""
	for _, port := range c.spec.Ports {
		if port.Name == spec.HTTPGet.Port {
			url = "http://" + net.JoinHostPort(c.network.addr, fmt.Sprint(port.ContainerPort)) + spec.HTTPGet.Path
		}
	}
	failures := 0
	for ctx.Err() == nil {
		if succeeds(url, time.Duration(spec.TimeoutSeconds)*time.Second) {
			failures = 0
		} else {
			failures++
		}
		if failures == 0 || failures >= spec.FailureThreshold {
			report(failures == 0)
		}
		sleep(ctx, time.Duration(spec.PeriodSeconds)*time.Second)
	}
}

// succeeds reports whether an HTTP request gets the status 200 in time.
func succeeds(url string, timeout time.Duration) bool {
	client := &http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get(url)
	if err != nil {
		return false
	}
	_ = resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

func (p *pod) setReady(ready bool) {
	status := map[bool]string{true: "True", false: "False"}[ready]
	p.setStatus(fields{"conditions": []fields{{"type": "Ready", "status": status}}})
}

// setStatus changes fields of the pod's status. The UID keeps the change from reaching a new pod with the same name.
func (p *pod) setStatus(status fields) {
	patch := fields{"metadata": fields{"uid": p.Metadata.UID}, "status": status}
	if err := call(http.MethodPatch, p.path()+"/status", patch, nil); err != nil && p.deleted.Err() == nil {
		log.Printf("set the status of a pod: %v", err)
	}
}
