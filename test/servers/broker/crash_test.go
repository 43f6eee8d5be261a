// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// afterCrash runs a second broker on a copy of the directory as it is on disk now. Journals are copied first: what a table
// writes into its file meanwhile was in its journal before.
func (r *running) afterCrash() *running {
	r.Helper()
	cfg := r.cfg
	var err error
	r.until("no file is renamed during the copy", func() bool {
		cfg.Store.Root = r.TempDir()
		err = copyRunningStore(r.cfg.Store.Root, cfg.Store.Root)
		return !errors.Is(err, fs.ErrNotExist)
	})
	r.noError(err)
	return startWith(r.TB, cfg)
}

func copyRunningStore(from, to string) error {
	for _, pattern := range []string{"config/*.journal", "config/*.journal.old", "config/*.json", "config/*.bak", "config/*.bin", "*"} {
		paths, err := filepath.Glob(filepath.Join(from, pattern))
		if err != nil {
			return err
		}
		for _, path := range paths {
			if pattern == "*" && filepath.Base(path) == "config" {
				continue
			}
			if err := filepath.WalkDir(path, func(path string, d fs.DirEntry, err error) error {
				if err != nil || d.IsDir() {
					return err
				}
				return copyFile(path, filepath.Join(to, path[len(from):]))
			}); err != nil {
				return err
			}
		}
	}
	return nil
}

func copyFile(from, to string) error {
	b, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.WriteFile(to, b, 0o644)
}

// A send-back goes through the delay queue; it is the retry topic that has to be there when its time comes.
func TestSendBackSurvivesACrash(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Store.Flush = store.SyncFlush })
	topic, g := r.topic(), r.group()
	r.send(topic, "x", nil)
	m := r.first(topic, 0)
	if a := r.sendBack(&m, g, 1, protocol.CurrentVersion, nil); a.Code != protocol.Success {
		t.Fatalf("send-back: %d %s", a.Code, a.Remark)
	}
	after := r.afterCrash()
	if after.Probe().Topics.Get("%RETRY%"+g) == nil {
		t.Fatal("the crash forgot the retry topic")
	}
	if got := after.first("%RETRY%"+g, 0); string(got.Body) != "x" {
		t.Fatalf("got %q", got.Body)
	}
}

// A heartbeat that was answered need not be repeated after a crash.
func TestGroupsOfHeartbeatsSurviveACrash(t *testing.T) {
	t.Parallel()
	r := start(t)
	g := name("G")
	r.join(r.dial(nil), "client", g, protocol.Clustering)
	after := r.afterCrash()
	if after.Probe().Groups.Get(g) == nil || after.Probe().Topics.Get("%RETRY%"+g) == nil {
		t.Fatal("the crash forgot the group or its retry topic")
	}
}

// While the disk takes no changes of topics, nothing is taken for a topic that it does not have, and all else goes on.
func TestNoMessageForATopicThatCannotBeKept(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	if err := r.Probe().Topics.Close(); err != nil { // the journal takes nothing any more
		t.Fatal(err)
	}
	fresh := name("T")
	if a := r.trySend(fresh, "x", nil); a.Code != protocol.SystemError {
		t.Errorf("first send: %d %s", a.Code, a.Remark)
	}
	if a := r.trySend(fresh, "x", nil); a.Code != protocol.SystemError {
		t.Errorf("second send: %d %s", a.Code, a.Remark)
	}
	if _, end := r.Probe().Store.QueueRange(fresh, 0); end > 0 {
		t.Errorf("%d messages in a topic that is not kept", end)
	}
	r.send(topic, "x", nil)
}

// A send to a topic that is not on disk yet waits for it. The goroutine that reads a connection must not.
func TestSendsToTopicsThatAreNotDurableRunOnThePool(t *testing.T) {
	t.Parallel()
	r := start(t)
	durable, fresh := r.topic(), name("T")
	if err := r.Probe().Topics.Close(); err != nil { // nothing reaches the disk any more
		t.Fatal(err)
	}
	r.trySend(fresh, "x", nil)
	if r.Probe().Topics.Get(fresh) == nil {
		t.Fatal("the first send did not create the topic in memory")
	}
	for topic, want := range map[string]bool{durable: false, fresh: true} {
		req := &produce.Request{Topic: []byte(topic), Inline: true}
		_, err := r.Probe().Sender.Start(req, nil, nil) // without a body: it is not stored
		if got := errors.Is(err, produce.ErrWouldBlock); got != want {
			t.Errorf("durable: %v, runs on the pool: %v", !want, got)
		}
	}
}

// Groups and topics have separate journals, so the retry topic of a new group can be on disk before the group is.
func TestHeartbeatWaitsForGroupWhoseRetryTopicIsOnDisk(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		disk := faultfs.NewDisk()
		onDisk := func(d *broker.Deps) { d.FS = disk }
		cfg := testConfig(t)
		r := startWith(t, cfg, onDisk)
		r.Probe().Groups.Find("New")
		r.noError(r.Probe().Topics.Flush())
		r.join(r.dial(nil), "client", "New", protocol.Clustering)

		disk = disk.AfterPowerCut(1)
		r.stop()
		if startWith(t, cfg, onDisk).Probe().Groups.Get("New") == nil {
			t.Error("the group is lost, although its heartbeat succeeded")
		}
	})
}

func TestUnsavedGroupFailsOnlyItsOwnHeartbeats(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		disk := faultfs.NewDisk()
		r := startWith(t, testConfig(t), func(d *broker.Deps) { d.FS = disk })
		conn := r.dial(nil)
		succeeds := func(group string) bool {
			beat := protocol.HeartbeatData{ClientID: "client", ConsumerDataSet: []protocol.ConsumerData{{
				GroupName: group, ConsumeType: protocol.ConsumePassively, MessageModel: protocol.Clustering,
			}}}
			return r.ask(conn, protocol.HeartBeat, nil, javajson.Marshal(&beat, javajson.Bare)...).Code == protocol.Success
		}
		saved := r.group()
		disk.FailWrites(func(op faultfs.Op) error {
			if strings.Contains(op.Path, "subscriptionGroup.json") {
				return fs.ErrPermission
			}
			return nil
		})
		for attempt := range 2 {
			if succeeds("New") {
				t.Errorf("heartbeat %d succeeded, although the group cannot be saved", attempt+1)
			}
		}
		if !succeeds(saved) {
			t.Error("the heartbeat of a saved group failed")
		}
		disk.FailWrites(nil)
		r.until("the new group is saved", func() bool { return succeeds("New") })
	})
}
