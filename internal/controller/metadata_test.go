// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// sharing is a server with a controller and a metadata.Store. Both keep their files below dir.
type sharing struct {
	addr, dir string
	*metadata.Store
	stop func()
}

func (s *sharing) start(t *testing.T, l net.Listener, join []string) {
	t.Helper()
	s.addr = l.Addr().String()
	c, err := controller.New(controller.Config{Dir: filepath.Join(s.dir, "controller"), Join: join, Addr: s.addr, Cluster: "C", Group: "broker-a", Logger: logger(s.addr)})
	if err != nil {
		t.Fatal(err)
	}
	store, err := metadata.Open(metadata.Options{Dir: filepath.Join(s.dir, "metadata"), InCluster: true, Logger: logger(s.addr)})
	if err != nil {
		t.Fatal(err)
	}
	server := controller.NewServer(c)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(l) })
	running.Go(func() {
		if err := server.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	running.Go(func() { store.Follow(ctx, c) })
	s.Store, s.stop = store, sync.OnceFunc(func() {
		cancel()
		_ = server.Shutdown(ctx)
		running.Wait()
		_ = store.Close()
	})
	t.Cleanup(s.stop)
}

// startSharing starts the servers at new addresses, and returns when all share the metadata.
func startSharing(t *testing.T, servers ...*sharing) {
	t.Helper()
	var listeners []net.Listener
	var join []string
	for range servers {
		l := testport.Listen(t)
		listeners, join = append(listeners, l), append(join, l.Addr().String())
	}
	for i, s := range servers {
		s.start(t, listeners[i], join)
	}
	for _, s := range servers {
		testrun.Eventually(t, "the metadata is shared", func() bool { return s.Sync(t.Context()) == nil && s.Shared() })
	}
}

func (s *sharing) change(t *testing.T, ops ...metadata.Op) {
	t.Helper()
	if err := s.decide(t, ops...); err != nil {
		t.Fatal(err)
	}
}

// decide repeats a change until the controllers make or refuse it. As with the tools, all attempts have one id, so the log gets one entry.
func (s *sharing) decide(t *testing.T, ops ...metadata.Op) (err error) {
	t.Helper()
	ctx := metadata.WithRequest(t.Context(), rand.Uint64())
	testrun.Eventually(t, "the change is decided", func() bool {
		_, err = s.Change(ctx, ops...)
		return !errors.Is(err, metadata.ErrUnavailable)
	})
	return err
}

func (s *sharing) users() (text string) {
	for _, e := range s.List("user") {
		text += fmt.Sprintf("%s=%s ", e.Key, e.Value)
	}
	return strings.TrimSpace(text)
}

func threeDirs(t *testing.T) (a, b, c *sharing) {
	return &sharing{dir: t.TempDir()}, &sharing{dir: t.TempDir()}, &sharing{dir: t.TempDir()}
}

func TestMetadataReachesAllServersAndOutlivesTheQuorum(t *testing.T) {
	t.Parallel()
	a, b, c := threeDirs(t)
	startSharing(t, a, b, c)
	many := []metadata.Op{metadata.Put("user", "ann", 1)}
	for i := range 5000 { // the journal is replaced by a snapshot
		many = append(many, metadata.Put(metadata.Topics, fmt.Sprint("t", i), strings.Repeat("x", 200)))
	}
	for part := range slices.Chunk(many, 500) {
		a.change(t, part...)
	}
	for _, s := range []*sharing{a, b, c} { // two of them are not the leader
		if err := s.decide(t, metadata.Put("user", "bob", 1), metadata.Put("user", "ann", 2).If(0)); !errors.Is(err, metadata.ErrConflict) || s.users() != "ann=1" {
			t.Fatalf("a second creation: %v, users %s", err, s.users())
		}
	}
	late := &sharing{dir: t.TempDir()}
	late.start(t, testport.Listen(t), []string{a.addr})
	testrun.Eventually(t, "a new server has everything", func() bool { return len(late.List(metadata.Topics)) == 5000 })

	for _, s := range []*sharing{a, b, c, late} {
		s.stop()
	}
	late.start(t, testport.Listen(t), nil)
	if _, err := late.Change(t.Context(), metadata.Delete("user", "ann")); !errors.Is(err, metadata.ErrUnavailable) || late.users() != "ann=1" || !late.Shared() {
		t.Errorf("without a quorum: %v, users %s", err, late.users())
	}
}

// The controllers lose their disks. The new cluster takes the newest entries of the copies, also if the oldest copy comes first.
func TestEmptyControllersImportTheCopies(t *testing.T) {
	t.Parallel()
	a, b, c := threeDirs(t)
	startSharing(t, a, b, c)
	c.change(t, metadata.Put("user", "ann", 1), metadata.Put("user", "bob", 1))
	testrun.Eventually(t, "the others have the users", func() bool { return a.users() == c.users() && b.users() == c.users() })
	old := &sharing{dir: t.TempDir()}
	if err := os.CopyFS(filepath.Join(old.dir, "metadata"), os.DirFS(filepath.Join(c.dir, "metadata"))); err != nil {
		t.Fatal(err)
	}
	a.change(t, metadata.Put("user", "ann", 2), metadata.Delete("user", "bob"))
	for _, s := range []*sharing{a, b, c} {
		s.stop()
	}
	if err := os.RemoveAll(filepath.Join(a.dir, "controller")); err != nil {
		t.Fatal(err)
	}
	startSharing(t, old)
	a.start(t, testport.Listen(t), []string{old.addr})
	testrun.Eventually(t, "the newer copy has won", func() bool { return old.users() == "ann=2" })

	single := &sharing{dir: t.TempDir()}
	alone, err := metadata.Open(metadata.Options{Dir: filepath.Join(single.dir, "metadata")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := alone.Change(t.Context(), metadata.Put("user", "ann", "other"), metadata.Put("user", "cid", 1)); errors.Join(err, alone.Close()) != nil {
		t.Fatal(err)
	}
	single.start(t, testport.Listen(t), []string{old.addr})
	testrun.Eventually(t, "a single server adds what is missing", func() bool {
		return old.users() == "ann=2 cid=1" && single.users() == old.users()
	})
	kept, _ := filepath.Glob(filepath.Join(single.dir, "metadata", "replaced-*.json"))
	if len(kept) != 1 {
		t.Fatalf("files with differences: %v", kept)
	}
	if text, _ := os.ReadFile(kept[0]); !strings.Contains(string(text), `"other"`) {
		t.Errorf("the replaced value is not in %s", text)
	}
}

func TestRepeatedChangeTakesEffectOnce(t *testing.T) {
	t.Parallel()
	var s controller.State
	create := controller.Event{Metadata: &controller.ChangeMetadata{ID: 7, Ops: []metadata.Op{metadata.Put("user", "ann", 1).If(0)}}}
	if err := errors.Join(s.Apply(create).Err, s.Apply(create).Err); err != nil || s.Metadata.Table.Revision() != 1 {
		t.Errorf("got %v, revision %d", err, s.Metadata.Table.Revision())
	}
	snapshot, err := json.Marshal(&s)
	if err != nil {
		t.Fatal(err)
	}
	var released struct {
		GroupCount int `json:"groupCount"`
	}
	if json.Unmarshal(snapshot, &released) == nil {
		t.Error("a version without metadata would accept the snapshot, and drop the metadata")
	}
}

// The server on which the cluster is recovered has missed changes. The operator repeats the command.
func TestRecoveredClusterTakesNewerMetadata(t *testing.T) {
	t.Parallel()
	a, b, c := threeDirs(t)
	startSharing(t, a, b, c)
	c.change(t, metadata.Put("user", "ann", 1), metadata.Put("user", "bob", 1), metadata.Put("user", "cid", 1))
	stale := &sharing{dir: t.TempDir()}
	stale.start(t, testport.Listen(t), []string{a.addr})
	testrun.Eventually(t, "the fourth server has the users", func() bool { return stale.users() == c.users() })
	stale.stop()
	a.change(t, metadata.Put("user", "ann", 2), metadata.Delete("user", "bob"), metadata.Put("user", "cid", 2))
	for _, s := range []*sharing{a, b, c} {
		s.stop()
	}
	for range 2 {
		if _, err := controller.Recover(vfs.Private, filepath.Join(stale.dir, "controller"), func(_, _ string) bool { return false }); err != nil {
			t.Fatal(err)
		}
	}
	startSharing(t, stale)
	stale.change(t, metadata.Put("user", "cid", 3))
	if err := os.RemoveAll(filepath.Join(a.dir, "controller")); err != nil {
		t.Fatal(err)
	}
	a.start(t, testport.Listen(t), []string{stale.addr})
	testrun.Eventually(t, "the newest values hold", func() bool { return stale.users() == "ann=2 cid=3" && a.users() == stale.users() })
}

func TestRequestThatReachesTwoServersTakesEffectOnce(t *testing.T) {
	t.Parallel()
	a, b, c := threeDirs(t)
	startSharing(t, a, b, c)
	deleteAt := func(s *sharing) {
		testrun.Eventually(t, "the deletion is answered", func() bool {
			_, err := s.Change(metadata.WithRequest(t.Context(), 7), metadata.Delete("user", "ann"))
			return err == nil
		})
	}
	deleteAt(a)
	b.change(t, metadata.Put("user", "ann", 2))
	if deleteAt(b); b.users() != "ann=2" {
		t.Errorf("after the late request, the users are %q", b.users())
	}
}
