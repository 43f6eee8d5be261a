// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
)

// How long a disk may hang before /readyz and /healthz fail.
const (
	unreadyAfterHang   = 5 * time.Second
	unhealthyAfterHang = time.Minute
)

// diskProbePause limits the probes, because everybody can request health checks.
const diskProbePause = time.Second

// diskWatch finds out whether the disks of a process hang, or work again after a failure. Health checks start its probes, so
// an idle server leaves its disk alone.
type diskWatch struct {
	// probe uses the disks, and reports whether only a restart is missing for a failed log.
	probe   func() (restart bool)
	logWait func() time.Duration // returns the longest time that a broker has been waiting for its log

	mu      sync.Mutex
	began   time.Time // of the last probe
	probing bool
	restart bool // is the result of the last probe
}

func (n *node) newDiskWatch() *diskWatch {
	var dirs []string
	if b := n.cfg.Broker; b != nil {
		dirs = append(dirs, b.Store.Root)
	}
	if c := n.cfg.Cluster; c != nil {
		dirs = append(dirs, c.Dir)
	}
	fsys := n.cfg.Env.FS()
	return &diskWatch{
		probe: func() (restart bool) {
			for _, dir := range dirs {
				_ = fsys.SyncDir(dir) // an error is a response, too
			}
			return slices.ContainsFunc(n.local.all(), (*broker.Server).AwaitsRestart)
		},
		logWait: func() (longest time.Duration) {
			for _, b := range n.local.all() {
				longest = max(longest, b.DiskWait())
			}
			return longest
		},
	}
}

// hangs returns an error if an operation has been waiting for a disk for at least limit. It does not wait itself. w may be nil.
func (w *diskWatch) hangs(limit time.Duration) error {
	if w == nil {
		return nil
	}
	if waited := max(w.probeWait(), w.logWait()); waited >= limit {
		return fmt.Errorf("disk: no response for %s", waited.Truncate(time.Second))
	}
	return nil
}

var errRestart = errors.New("disk: a write or sync of the log has failed, and the disk works again: restart the server")

// needsRestart returns why the process should be started again, or nil. While the disk still fails, a restart would only
// stop the consumers too. needsRestart does not wait. w may be nil.
func (w *diskWatch) needsRestart() error {
	if err := w.hangs(unhealthyAfterHang); err != nil || w == nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.restart {
		return errRestart
	}
	return nil
}

// probeWait returns how long the running probe has taken so far. If none runs, it starts one.
func (w *diskWatch) probeWait() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.probing {
		return time.Since(w.began)
	}
	if time.Since(w.began) >= diskProbePause {
		w.began, w.probing = time.Now(), true
		go func() {
			restart := w.probe()
			w.mu.Lock()
			defer w.mu.Unlock()
			w.probing = false
			w.restart = restart
		}()
	}
	return 0
}
