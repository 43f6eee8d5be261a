// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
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
			cfg := testConfig(t)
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
		s, err := Open(t.Context(), testConfig(t), Deps{FS: faultfs.NewDisk()})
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
