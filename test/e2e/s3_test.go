// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// TestS3 runs backups and tiered storage with a real S3 server: make s3.
func TestS3(t *testing.T) {
	s3 := startS3(t)
	for name, test := range map[string]func(*testing.T, *s3Proxy){
		"errors name cause and remedy":                 s3ErrorsAreExplained,
		"more than 1000 objects":                       s3HasManyObjects,
		"large objects while requests fail":            s3TakesLargeObjectsDespiteFailures,
		"commands wait for a slow service":             s3IsSlow,
		"the master fails during an upload":            s3UploadIsContinuedByNextMaster,
		"the master fails during a backup":             s3BackupIsContinuedAtNextMaster,
		"a cluster is restored on one and three nodes": func(t *testing.T, p *s3Proxy) { clusterIsBackedUpAndRestored(t, p.url("cluster")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, startS3Proxy(t, s3))
		})
	}
}

func s3ErrorsAreExplained(t *testing.T, p *s3Proxy) {
	if r := run(t, "", "backup", "list", p.url("nothing")); r.code != 1 || !strings.Contains(r.err, "there is no archive") {
		t.Errorf("an empty prefix: %+v", r)
	}
	if r := run(t, "", "backup", "list", "s3://missing/x?endpoint="+p.addr); r.code != 1 || !strings.Contains(r.err, "the bucket missing does not exist") {
		t.Errorf("a missing bucket: %+v", r)
	}
	location, _ := archive.Parse(p.url("refused"))
	a, err := location.Open(func(name string) string {
		if name == "AWS_SECRET_ACCESS_KEY" {
			return "wrong"
		}
		return os.Getenv(name)
	})
	if err == nil {
		err = a.Create(t.Context())
	}
	if err == nil || !strings.Contains(err.Error(), "refuses the credentials") {
		t.Errorf("a wrong key: %v", err)
	}
}

// Each log file becomes a chunk, and a listing has 1,000 names in a page.
func s3HasManyObjects(t *testing.T, p *s3Proxy) {
	s := start(t, setup{command: "server", set: []string{"mappedFileSizeCommitLog=4096", "flushDiskType=ASYNC_FLUSH"}})
	w, url := dial(t, s.broker), p.url("many")
	w.createTopic("t", 1)
	bodies := w.sendNumbered("t", strings.Repeat("a", 600), 1050)
	createBackup(t, s, url)
	bodies = append(bodies, w.sendNumbered("t", "b", 3)...)
	pages := p.pages.Load()
	if b := createBackup(t, s, url); b.UploadedBytes > 50_000 || p.pages.Load() == pages {
		t.Errorf("%d bytes were uploaded again, and %d further pages were listed", b.UploadedBytes, p.pages.Load()-pages)
	}
	mustRun(t, "", "backup", "prune", url, "--keep", "1")
	if got := recordBodies(dial(t, start(t, setup{command: "server", data: restoreBackup(t, url)}).broker).read("t", 0)); !slices.Equal(got, bodies) {
		t.Errorf("%d messages, want %d", len(got), len(bodies))
	}
}

// sendLarge sends messages of 256 KiB to queue 0, and returns their bodies. These do not shrink, so objects have several parts.
func (w *wire) sendLarge(topic string, from, to int) (bodies []string) {
	w.t.Helper()
	for n := from; n < to; n++ {
		body := make([]byte, 256<<10)
		_, _ = rand.NewChaCha8([32]byte{byte(n)}).Read(body)
		bodies = append(bodies, string(body))
		w.send(outgoing{topic: topic, body: body})
	}
	return bodies
}

// readPatiently returns the bodies in queue 0. Like a consumer, it repeats pulls that fail.
func (w *wire) readPatiently(topic string, count int) (bodies []string) {
	w.t.Helper()
	testrun.Eventually(w.t, "all messages are read", func() bool {
		for len(bodies) < count {
			got := w.pull(pull{topic: topic, offset: int64(len(bodies))})
			if len(got.messages) == 0 {
				return false
			}
			bodies = append(bodies, recordBodies(got.messages)...)
		}
		return true
	})
	return bodies
}

func largeObjects(url string) []string {
	return []string{"tieredStoreURL=" + url, "tieredObjectBytes=10000000", "mappedFileSizeCommitLog=12000000", "cleanResourceInterval=100"}
}

func s3TakesLargeObjectsDespiteFailures(t *testing.T, p *s3Proxy) {
	p.unreliable.Store(true)
	s := start(t, setup{command: "server", set: largeObjects(p.url("large/tiers"))})
	mustRun(t, "", "topic", "create", "t", "-q", "1", "-a", "tiered.local.time=0", "-n", s.nameServer)
	w, url := dial(t, s.broker), p.url("large/backups")
	bodies := w.sendLarge("t", 0, 85)
	testrun.Eventually(t, "the first log file is removed", func() bool { return numberedFiles(t, s.logDir())[0] > 0 })
	if got := w.readPatiently("t", len(bodies)); !slices.Equal(got, bodies) {
		t.Error("the messages differ")
	}
	parts := p.parts.Load()
	createBackup(t, s, url)
	if parts < 2 || p.parts.Load() < parts+2 {
		t.Errorf("%d parts were uploaded by the server, %d by the backup", parts, p.parts.Load()-parts)
	}
	mustRun(t, "", "backup", "verify", url)
	s = start(t, setup{command: "server", data: restoreBackup(t, url, "--tiered-store", p.url("large/restored"))})
	if got := dial(t, s.broker).readPatiently("t", len(bodies)); !slices.Equal(got, bodies) {
		t.Error("the restored messages differ")
	}
}

// The first download for each topic takes longer than a broker waits.
func s3IsSlow(t *testing.T, p *s3Proxy) {
	s := start(t, setup{command: "server", set: tieredSettings(p.url("slow"))})
	commands := map[string]string{"a": "topic export", "b": "consume"}
	for topic := range commands {
		mustRun(t, "", "topic", "create", topic, "-q", "1", "-a", "tiered.local.time=0", "-n", s.nameServer)
		dial(t, s.broker).sendNumbered(topic, topic, 100)
	}
	testrun.Eventually(t, "three log files are removed", func() bool { return numberedFiles(t, s.logDir())[0] > 150_000 })
	for topic, command := range commands {
		var delayed atomic.Bool
		p.hold.Store(new(func(r *http.Request) {
			if r.Header.Get("Range") != "" && strings.Contains(r.URL.Path, "/"+topic+"/") && !delayed.Swap(true) {
				time.Sleep(3 * time.Second)
			}
		}))
		if out := mustRun(t, "", append(strings.Fields(command), topic, "-o", "json", "-n", s.nameServer)...); strings.Count(out, "\n") != 100 || !delayed.Load() {
			t.Errorf("%s: %d messages; delayed: %v", command, strings.Count(out, "\n"), delayed.Load())
		}
	}
}

// killAt kills a server when the proxy gets the first request that matches, and before it passes that on.
func (p *s3Proxy) killAt(s *server, matches func(*http.Request) bool) (killed *atomic.Bool) {
	killed = new(atomic.Bool)
	kill := sync.OnceFunc(func() {
		s.kill()
		killed.Store(true)
	})
	p.hold.Store(new(func(r *http.Request) {
		if matches(r) {
			kill()
		}
	}))
	return killed
}

// successor waits until another server than a dead one is the master, and returns it.
func (c *cluster) successor(dead *server) (master *server) {
	c.t.Helper()
	c.servers = slices.DeleteFunc(c.servers, func(s *server) bool { return s == dead })
	return c.master()
}

func s3UploadIsContinuedByNextMaster(t *testing.T, p *s3Proxy) {
	c := startCluster(t, 3, append(largeObjects(p.url("failover")), "tieredUploadDelay=3600000")...)
	master := c.master()
	mustRun(t, "", "topic", "create", "t", "-q", "1", "-n", master.nameServer)
	bodies := dial(t, master.broker).sendLarge("t", 0, 100)
	killed := p.killAt(master, func(r *http.Request) bool {
		return r.URL.Query().Get("partNumber") == "2" && strings.Contains(r.URL.Path, "/t/0000000000000002-")
	})
	mustRun(t, "", "topic", "update", "t", "-a", "tiered.local.time=0", "-n", master.nameServer)
	testrun.Eventually(t, "the master is killed during its second upload", killed.Load)
	master = c.successor(master)
	for _, s := range c.servers {
		testrun.Eventually(t, "two log files are removed", func() bool { return numberedFiles(t, s.logDir())[0] == 24_000_000 })
	}
	if got := dial(t, master.broker).readPatiently("t", len(bodies)); !slices.Equal(got, bodies) {
		t.Error("the messages differ")
	}
}

func s3BackupIsContinuedAtNextMaster(t *testing.T, p *s3Proxy) {
	c := startCluster(t, 3, "mappedFileSizeCommitLog=1000000")
	master, url := c.master(), p.url("continued")
	mustRun(t, "", "topic", "create", "t", "-q", "1", "-n", master.nameServer)
	bodies := dial(t, master.broker).sendLarge("t", 0, 30)
	killed := p.killAt(master, func(r *http.Request) bool { return strings.Contains(r.URL.Path, "/00000000000003000000-") })
	if b := createBackup(t, c.clients(), url); !killed.Load() || b.UploadedBytes > b.Bytes+500_000 {
		t.Errorf("killed: %v; %d bytes were uploaded for %d", killed.Load(), b.UploadedBytes, b.Bytes)
	}
	if got := recordBodies(dial(t, start(t, setup{command: "server", data: restoreBackup(t, url)}).broker).read("t", 0)); !slices.Equal(got, bodies) {
		t.Errorf("%d messages, want %d", len(got), len(bodies))
	}
}
