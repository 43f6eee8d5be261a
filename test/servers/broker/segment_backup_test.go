// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// backedUp is a name server and an archive for the backups of brokers that move messages.
type backedUp struct {
	*testing.T
	nameServer string
	dir        string
	archive    *archive.Archive
	// latency is added to each request of a backup.
	latency time.Duration
}

func newBackedUp(t *testing.T) *backedUp {
	b := &backedUp{T: t, nameServer: testcluster.Start(t, testcluster.Config{}).NameServerText(), dir: t.TempDir()}
	var err error
	if b.archive, err = (environ.Env{}).Archive("file://" + b.dir); err != nil {
		t.Fatal(err)
	}
	return b
}

// joins makes a broker the only one of the cluster that is backed up.
func (b *backedUp) joins(c *broker.Config) {
	eightFiles(c)
	c.Identity.Cluster, c.Identity.Name, c.Identity.IP = "moving", "broker-m", "127.0.0.1"
	c.Names.Addrs = []string{b.nameServer}
}

type lateWriter struct {
	net.Conn
	latency time.Duration
}

func (c lateWriter) Write(p []byte) (int, error) {
	time.Sleep(c.latency)
	return c.Conn.Write(p)
}

func (b *backedUp) dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := testport.Dialer(b.T)(ctx, addr)
	if err != nil {
		return nil, err
	}
	return lateWriter{conn, b.latency}, nil
}

func (b *backedUp) connect() *admin.Conn {
	a, err := admin.New(admin.Config{NameServers: []string{b.nameServer}, Dial: b.dial})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = a.Close() })
	return a
}

func (b *backedUp) create() (*backup.Manifest, *backup.Progress) {
	b.Helper()
	time.Sleep(time.Second) // Each backup needs a time of its own.
	p := new(backup.Progress)
	m, err := backup.Create(b.Context(), backup.CreateOptions{
		Admin: b.connect(), Cluster: "moving", Archive: b.archive, Progress: p, ChunkBytes: smallLogFile, Notice: func(text string) { b.Log(text) },
	})
	if err != nil {
		b.Fatal(err)
	}
	return m, p
}

// restore returns the settings of a broker with a backup. It has another name, in another cluster.
func (b *backedUp) restore(m *backup.Manifest, change ...func(*broker.Config)) broker.Config {
	b.Helper()
	cfg, data := testConfig(b.T, append([]func(*broker.Config){eightFiles}, change...)...), b.TempDir()
	_, err := backup.Restore(b.Context(), backup.RestoreOptions{
		Archive: b.archive, Manifest: m, Data: data, Progress: new(backup.Progress),
		Together:  func(first string) []string { return []string{first} },
		Configure: func([]config.KV) (store.Config, func(int) time.Duration, error) { return cfg.Store, nil, nil },
	})
	if err != nil {
		b.Fatal(err)
	}
	cfg.Store.Root = filepath.Join(data, "store")
	return cfg
}

func (b *backedUp) segmentObjects() []string {
	objects, _ := filepath.Glob(filepath.Join(b.dir, "segments", "*", "*"))
	return objects
}

func TestBackupHasTheSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBackedUp(t)
		r := start(t, b.joins)
		old := r.newUnreadQueue(5, 100)
		r.outliveLog()
		first, _ := b.create()
		if g := first.Groups[0]; !first.Complete() || g.StoreFormat != dataformat.Full || len(g.Segments) != 1 {
			t.Fatalf("the backup has %+v", g)
		}
		if _, p := b.create(); p.Copied.Load() >= first.Groups[0].Segments[0].Size+first.Groups[0].State.Size {
			t.Errorf("a backup without changes has uploaded %d bytes", p.Copied.Load())
		}
		if a := r.call(protocol.BeginBackup, nil); a.Code != protocol.SystemError || !strings.Contains(a.Remark, "an older goddard") {
			t.Errorf("a caller that knows no segments gets code %d with %q", a.Code, a.Remark)
		}

		young := r.newUnreadQueue(5, 100)
		r.outliveLog()
		young.add(r, 2, 100)
		second, _ := b.create()
		if got := second.Groups[0].Segments; len(got) != 2 || got[0] != first.Groups[0].Segments[0] {
			t.Errorf("the second backup has the segments %v", got)
		}
		restored := &running{TB: t, cfg: b.restore(second)}
		if _, findings := restored.verifyStopped(); findings != "" {
			t.Errorf("verify finds %s", findings)
		}
		restored = startWith(t, restored.cfg)
		time.Sleep(time.Minute)
		old.isWhole(restored)
		young.isWhole(restored)

		r.commit(old.topic, old.group, 0, 5).is(protocol.Success, "")
		time.Sleep(time.Minute)
		last, _ := b.create()
		pruning, err := backup.PlanPruning(t.Context(), b.archive, 1)
		r.noError(err)
		r.noError(pruning.Apply(t.Context(), b.archive))
		if objects := b.segmentObjects(); len(objects) != 1 {
			t.Fatalf("the pruning has left the segments %q", objects)
		}
		young.isWhole(startWith(t, b.restore(last)))

		r.noError(os.Truncate(b.segmentObjects()[0], 20))
		faults, err := backup.Verify(t.Context(), b.archive, []*backup.Manifest{last}, nil, new(backup.Progress))
		if err != nil || len(faults[0]) != 1 {
			t.Errorf("the check of a damaged backup finds %v, %v", faults, err)
		}
	})
}

func TestBackupTellsSegmentsOfEqualNameAndSizeApart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBackedUp(t)
		for range 2 {
			r := start(t, b.joins)
			q := r.newUnreadQueue(5, 100)
			r.outliveLog()
			m, _ := b.create()
			r.stop()
			q.isWhole(startWith(t, b.restore(m)))
		}
	})
}

func TestBackupOfDamagedSegmentsIsIncomplete(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBackedUp(t)
		r := start(t, b.joins)
		q, other := r.movedQueues()
		r.damageSegment(q.bodies[7], flipInMessage)
		m, _ := b.create()
		if lost := m.Groups[0].Lost; len(lost) != 1 || !strings.Contains(lost[0], "5 messages of topic "+q.topic) {
			t.Errorf("the backup lacks %q", lost)
		}
		other.isWhole(startWith(t, b.restore(m)))
	})
}

func TestBackupIsIncompleteWhileLostMessagesAreWanted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBackedUp(t)
		r := start(t, b.joins)
		q, _ := r.movedQueues()
		r.damageSegment(q.bodies[7], flipInMessage)
		r.scrubOnce()
		r.untilLogged("messages in segments are lost")
		m, _ := b.create()
		if lost := m.Groups[0].Lost; len(lost) != 1 || !strings.Contains(lost[0], "1 messages of topic "+q.topic) {
			t.Errorf("the backup lacks %q", lost)
		}
		r.commit(q.topic, q.group, 0, 10)
		time.Sleep(time.Minute)
		if m, _ := b.create(); len(m.Groups[0].Lost) > 0 {
			t.Errorf("after the group has passed the loss, the backup lacks %q", m.Groups[0].Lost)
		}
	})
}

// The follower is stopped, so the master waits for it with the hole.
func TestBackupOfAMasterWithAHoleIsIncomplete(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBackedUp(t)
		g := startReplicas(t, 2, b.joins)
		for _, r := range g.replicas {
			r.Broker = r.server.Broker()
		}
		master := &g.replicas[0].running
		q := master.newUnreadQueue(5, 100)
		master.outliveLog(&g.replicas[1].running)
		g.replicas[1].stop()
		master.damageSegment(q.bodies[0], deleteSegment)
		time.Sleep(2 * time.Minute)
		m, _ := b.create()
		if lost := m.Groups[0].Lost; len(lost) != 1 || !strings.Contains(lost[0], "5 messages of topic "+q.topic+", queue 0, are missing") {
			t.Errorf("the backup lacks %q", lost)
		}
	})
}

func TestSegmentsStayForARunningBackup(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		messages     int           // of 4,000 bytes
		reads, stays time.Duration // are counted from the consumption on
	}{
		"the backup ends":              {5, 5 * time.Minute, 7 * time.Minute},
		"the backup does not end":      {5, time.Hour, 30 * time.Minute},
		"the segments fill much space": {50, time.Hour, 0},
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			r := start(t, eightFiles)
			q := r.newUnreadQueue(row.messages, 4000)
			r.outliveLog()
			var snapshot protocol.BackupSnapshot
			r.noError(javajson.Unmarshal(r.success(protocol.BeginBackup, ext{"segments": true}).Body, &snapshot))
			r.commit(q.topic, q.group, 0, row.messages).is(protocol.Success, "")
			began := time.Now()
			for len(r.segmentPaths()) > 0 && time.Since(began) < time.Hour {
				if time.Since(began) <= row.reads {
					r.success(protocol.ReadBackup, ext{"snapshot": snapshot.ID, "part": protocol.BackupMetadata})
				}
				time.Sleep(30 * time.Second)
			}
			if took := time.Since(began); took < row.stays || took > row.stays+time.Minute {
				t.Errorf("the segments have stayed for %v, want %v", took, row.stays)
			}
		})
	}
}

// Log files go, messages move, and a slow consumer makes the broker rewrite segments, all while the backup runs.
func TestBackupOfABusyBrokerWithSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBackedUp(t)
		b.latency = 100 * time.Millisecond
		r := start(t, b.joins)
		quiet, busy := r.newUnreadQueue(5, 100), r.newUnreadQueue(40, 4000)
		r.outliveLog()
		filler, done := r.topic(), make(chan *backup.Manifest, 1)
		go func() {
			defer close(done)
			for range 3 {
				m, _ := b.create()
				done <- m
			}
		}()
		var backups []*backup.Manifest
		for consumed := 0; len(backups) < 3 && !t.Failed(); consumed++ {
			busy.add(r, 1, 4000)
			r.send(filler, strings.Repeat("x", 4000), nil)
			r.commit(busy.topic, busy.group, 0, consumed).is(protocol.Success, "")
			select {
			case m := <-done:
				backups = append(backups, m)
			case <-time.After(200 * time.Millisecond):
			}
		}
		for _, m := range backups {
			if m == nil || !m.Complete() {
				t.Fatalf("the backup is %+v", m)
			}
			restored := startWith(t, b.restore(m))
			quiet.isWhole(restored)
			low, end := restored.Probe().Store.QueueRange(busy.topic, 0)
			if got := busy.readFrom(restored, low); end-low < 40 || !slices.Equal(got, busy.bodies[low:end]) {
				t.Errorf("the restored queue has %d messages from %d to %d", len(got), low, end)
			}
			restored.stop()
		}
	})
}

func TestDrainingCountsMessagesInSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBackedUp(t)
		r := start(t, b.joins)
		q := r.newUnreadQueue(5, 100)
		r.outliveLog()
		left, err := clusteradmin.ReadRemaining(t.Context(), b.connect(), admin.Broker{Cluster: "moving", Name: "broker-m", Addr: r.addr})
		if err != nil || left.Empty() || left.Unread[q.group].Messages != 5 {
			t.Errorf("the broker has %+v left (%v)", left, err)
		}
	})
}
