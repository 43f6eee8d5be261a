// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"net"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// watchedDisk calls a function for each file that is opened.
type watchedDisk struct {
	vfs.FS
	opened func(name string)
}

func (d watchedDisk) Open(name string, flag int) (vfs.File, error) {
	d.opened(name)
	return d.FS.Open(name, flag)
}

func TestStopInterruptsTheReopening(t *testing.T) {
	for when, file := range map[string]string{
		"between the closing and the opening": "",
		"while the tables are opened":         "topics.json",
	} {
		virtual.Run(t, when, func(t *testing.T) {
			var s *Server
			var closed, storeOpened atomic.Bool
			disk := watchedDisk{faultfs.NewDisk(), func(name string) {
				if !closed.Load() {
					return
				}
				switch filepath.Base(name) {
				case file:
					s.stop()
				case "checkpoint":
					storeOpened.Store(true)
				}
			}}
			cfg := smallConfig(t)
			s, err := Open(t.Context(), cfg, Deps{FS: disk})
			if err != nil {
				t.Fatal(err)
			}
			s.reopen(s.Broker(), &reopening{cause: &role.ReopenError{Reason: "a test"}, change: func(*Config) {
				closed.Store(true)
				if file == "" {
					s.stop()
				}
			}})
			if s.ctx.Err() == nil || storeOpened.Load() {
				t.Errorf("stopped: %v; the store was opened after the stop: %t", s.ctx.Err(), storeOpened.Load())
			}
			if err := s.Shutdown(t.Context()); err != nil {
				t.Error(err)
			}
			next, err := Open(t.Context(), cfg, Deps{FS: disk})
			if err != nil {
				t.Fatalf("the next start: %v", err)
			}
			if !storeOpened.Load() {
				t.Error("the test does not notice that a store is opened")
			}
			if err := next.Shutdown(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

// The stop arrives while the server waits for the earliest time of the next reopening.
func TestStopBeforeReopeningEndsRun(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, err := Open(t.Context(), smallConfig(t), Deps{FS: faultfs.NewDisk()})
		if err != nil {
			t.Fatal(err)
		}
		s.reopened = time.Now().Add(time.Hour)
		ended := make(chan error)
		go func() { ended <- s.Run(t.Context()) }()
		time.Sleep(time.Second)
		s.JoinGroup(nil, nil, "")
		time.Sleep(time.Second)
		s.stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if err := s.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// smallConfig returns the settings of a broker with small files.
func smallConfig(t *testing.T) Config {
	cfg := DefaultConfig()
	cfg.Identity.Name = "broker-a"
	cfg.Identity.Bind = "127.0.0.1"
	cfg.Store.Root = t.TempDir()
	cfg.Store.LogFileBytes = 8 << 20
	cfg.Store.Index.Slots = 1000
	cfg.Store.Index.Entries = 10_000
	cfg.Store.Retention.DeleteWhen = ""
	return cfg
}

// A port is used by one broker after the other. The first one may close it again when the next one uses it already.
func TestHeldListenerIsClosedOnce(t *testing.T) {
	t.Parallel()
	port := testport.Listen(t)
	defer port.Close()
	old := newHeldListener(t.Context(), port)
	_ = old.Close()
	next := newHeldListener(t.Context(), port)
	_ = old.Close()
	conn, err := net.Dial("tcp", port.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	accepted, err := next.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = accepted.Close()
}
