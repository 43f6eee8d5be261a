// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// drill runs bench verify in virtual time, and interrupts it after some faults. It checks the end of the command.
func (c *placedCluster) drill(kinds string, faults func(prefix string), code int, pattern string) {
	p := c.background("bench", "verify", "--duration", "0", "--rate", "15", "--queues", "1", "--kinds", kinds)
	awaitOutput(c.t, "Sending.", 1, []*process{p})
	time.Sleep(5 * time.Second)
	faults(regexp.MustCompile(`goddard-verify-\w+-`).FindString(p.log.String()))
	time.Sleep(5 * time.Second)
	e := p.last()
	if err := e.signal(syscall.SIGTERM); err != nil {
		c.t.Fatal(err)
	}
	select {
	case <-e.exited:
	case <-time.After(10 * time.Minute):
		c.t.Fatalf("the command does not end:\n%s", p.log.String())
	}
	if out := p.log.String(); e.code != code || !regexp.MustCompile(pattern).MatchString(out) {
		c.t.Errorf("exit code %d, want %d and %s in:\n%s", e.code, code, pattern, out)
	}
}

func TestBenchVerify(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T) *placedCluster {
		c := newPlacedCluster(t, 3)
		c.startAll()
		c.settled(3, 3)
		return c
	}
	virtual.Run(t, "failovers", func(t *testing.T) {
		c := start(t)
		c.drill("plain,ordered,timed,transactional", func(string) {
			for _, s := range c.servers {
				s.kill()
				time.Sleep(10 * time.Second)
				s.startReady()
				c.settled(3, 3)
			}
		}, 0, "Result: passed")
		left := c.mustRun("topic", "list", "--all") + c.mustRun("group", "list")
		if strings.Contains(left, "goddard-verify") {
			t.Errorf("not everything was deleted:\n%s", left)
		}
	})
	virtual.Run(t, "loss", func(t *testing.T) {
		c := start(t)
		c.drill("plain", func(prefix string) {
			c.mustRun("topic", "delete", prefix+"plain", "--yes")
			c.mustRun("topic", "create", prefix+"plain", "--queues", "1")
		}, 1, `(?s)numbers 1 to \d+ are not in the topic.*Result: failed`)
	})
	virtual.Run(t, "purge", func(t *testing.T) {
		c := start(t)
		c.drill("plain", func(prefix string) {
			c.mustRun("topic", "purge", prefix+"plain", "--yes")
		}, 1, `(?s)were purged.*Result: inconclusive`)
	})
	virtual.Run(t, "outage", func(t *testing.T) {
		c := start(t)
		c.drill("plain", func(string) {
			for _, s := range c.servers {
				s.kill()
			}
		}, 1, `(?s)Not deleted.*Result: inconclusive`)
	})
}
