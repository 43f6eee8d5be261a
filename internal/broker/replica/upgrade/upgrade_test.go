// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/testterm"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const day = 24 * time.Hour

// master is a broker with one slave, in virtual time.
type master struct {
	*Upgrade
	t       *testing.T
	deps    Deps
	cfg     Config
	logEnd  int64
	slave   atomic.Int64 // the format that it reports
	records atomic.Int64
	stop    func()
}

func withMaster(t *testing.T, test func(m *master)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := &master{t: t, cfg: DefaultConfig()}
		m.slave.Store(dataformat.Current)
		m.deps = Deps{
			Logger: slog.New(slog.DiscardHandler), FS: vfs.OS, Root: t.TempDir(), Config: func() *Config { return &m.cfg },
			LogEnd: func() int64 { return m.logEnd }, Mirrors: func() bool { return false },
		}
		m.noError(os.Mkdir(filepath.Join(m.deps.Root, "config"), 0o700))
		defer func() { m.stop() }()
		test(m)
	})
}

func (m *master) noError(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Error(err)
	}
}

func (m *master) start() {
	var err error
	m.deps.Format, err = dataformat.Open(dataformat.Options{FS: vfs.OS, Root: m.deps.Root, HadPeers: true, Members: func() ([]dataformat.Member, error) {
		return []dataformat.Member{{Addr: "slave:1", Format: int(m.slave.Load())}}, nil
	}})
	m.noError(err)
	m.deps.Term = testterm.New(m.t, m.deps.Format, func(*statelog.Kind, []byte) error { m.records.Add(1); return nil }).Term
	m.Upgrade = Open(m.deps)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { m.noError(m.Run(ctx)) })
	running.Go(func() { m.noError(m.Component().Run(ctx)) })
	m.stop = func() {
		cancel()
		running.Wait()
		m.noError(m.Component().Close())
	}
}

// hasFormatAfter checks the format of the directory after some time.
func (m *master) hasFormatAfter(d time.Duration, want int) {
	m.t.Helper()
	time.Sleep(d)
	if got, err := dataformat.Read(vfs.OS, m.deps.Root); got != want || err != nil {
		m.t.Errorf("after %s, the directory has format %d (%v), want %d", d, got, err, want)
	}
}

func (m *master) refusesToFinish(reason string) {
	m.t.Helper()
	if err := m.Finish(m.t.Context()); err == nil || !strings.Contains(err.Error(), reason) || m.finished() {
		m.t.Errorf("Finish: %v, want a refusal with %q", err, reason)
	}
}

func TestFinishesAfterSevenDaysOfRunning(t *testing.T) {
	withMaster(t, func(m *master) {
		m.start()
		if err := m.d.Format.Require(dataformat.Full); !errors.Is(err, dataformat.ErrNotFinished) {
			t.Errorf("Require: %v", err)
		}
		m.hasFormatAfter(4*day, dataformat.Base)
		m.stop()
		time.Sleep(30 * day)
		m.start()
		m.hasFormatAfter(3*day-time.Minute, dataformat.Base)
		m.hasFormatAfter(2*time.Minute, dataformat.Current)
		if n := m.records.Load(); n != 1 {
			t.Errorf("the slave got %d records, want 1", n)
		}
	})
}

func TestDelayBeginsAgainAfterGoingBack(t *testing.T) {
	t.Parallel()
	for name, goBack := range map[string]func(*master){
		"master": func(m *master) { m.stop(); m.logEnd++; m.start() },
		"slave": func(m *master) {
			m.slave.Store(dataformat.V10)
			time.Sleep(2 * time.Hour)
			m.slave.Store(dataformat.Current)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withMaster(t, func(m *master) {
				m.cfg.Delay = time.Hour
				m.start()
				time.Sleep(50 * time.Minute)
				goBack(m)
				m.hasFormatAfter(59*time.Minute, dataformat.Base)
				m.hasFormatAfter(2*time.Minute, dataformat.Current)
			})
		})
	}
}

func TestFinishNamesBlockers(t *testing.T) {
	withMaster(t, func(m *master) {
		m.cfg.Delay = 0
		m.start()
		m.hasFormatAfter(8*day, dataformat.Base)
		m.slave.Store(0)
		m.refusesToFinish("start slave:1")
		m.slave.Store(dataformat.V10)
		m.refusesToFinish("upgrade slave:1")
		m.slave.Store(dataformat.Current)
		m.d.Format.Mirrored("10.0.0.9:4000", 0)
		m.refusesToFinish("upgrade the mirror on 10.0.0.9")
		m.d.Format.Mirrored("10.0.0.9:4001", dataformat.Current)
		m.noError(m.Finish(t.Context()))
		m.hasFormatAfter(0, dataformat.Current)
	})
}

func TestNewMasterRisesWithFirstUse(t *testing.T) {
	withMaster(t, func(m *master) {
		m.deps.New = true
		m.start()
		m.stop()
		m.deps.New = false
		m.start()
		m.hasFormatAfter(8*day, dataformat.Base)
		m.noError(m.d.Format.Require(dataformat.Current))
		m.hasFormatAfter(0, dataformat.Current)
	})
}

func TestFollowsTheControllers(t *testing.T) {
	withMaster(t, func(m *master) {
		var finished atomic.Int64
		m.deps.Controllers = func(context.Context, int32) (protocol.UpgradeStatus, error) {
			return protocol.UpgradeStatus{Newest: dataformat.Current, Finished: int(finished.Load())}, nil
		}
		m.start()
		m.hasFormatAfter(time.Hour, dataformat.Base)
		finished.Store(dataformat.Current)
		m.hasFormatAfter(time.Minute, dataformat.Current)
	})
}

func TestLocalFilesLeaveOlderMembersInTheGroup(t *testing.T) {
	withMaster(t, func(m *master) {
		m.start()
		m.noError(m.d.Format.MarkLocal(dataformat.Reversible))
		m.stop()
		m.start()
		m.hasFormatAfter(0, dataformat.Reversible)
		_, err := m.d.Format.Admit("java:1", dataformat.Base)
		m.noError(err)
	})
}

func TestUnfinishedNeedsAnAnswerOfTheControllers(t *testing.T) {
	withMaster(t, func(m *master) {
		var finished atomic.Int64 // 0 while the controllers do not answer
		m.deps.Controllers = func(context.Context, int32) (protocol.UpgradeStatus, error) {
			if finished.Load() == 0 {
				return protocol.UpgradeStatus{}, errors.New("no leader")
			}
			return protocol.UpgradeStatus{Newest: dataformat.Current, Finished: int(finished.Load())}, nil
		}
		m.start()
		for _, format := range []int64{0, dataformat.Reversible, dataformat.Full} {
			finished.Store(format)
			time.Sleep(time.Minute)
			if got := m.Unfinished(dataformat.Full); got != (format == dataformat.Reversible) {
				m.t.Errorf("the controllers report format %d, and Unfinished returns %t", format, got)
			}
		}
	})
}

func TestFeaturesInUseDoNotWaitForOlderControllers(t *testing.T) {
	withMaster(t, func(m *master) {
		m.deps.Controllers = func(context.Context, int32) (protocol.UpgradeStatus, error) {
			return protocol.UpgradeStatus{Blockers: []protocol.UpgradeBlocker{{Step: "upgrade", Older: true}}}, nil
		}
		m.start()
		m.noError(m.d.Format.Raise(dataformat.Full))
		if s := m.Status(m.t.Context()); len(s.Blockers) != 1 || m.d.Format.Finished() != dataformat.V10 {
			m.t.Errorf("status %+v, finished format %d", s, m.d.Format.Finished())
		}
	})
}

func TestCopiedTableRaisesTheFormatOfAReplica(t *testing.T) {
	withMaster(t, func(m *master) {
		m.start()
		replica := &master{t: m.t, deps: m.deps}
		replica.deps.Root = m.t.TempDir()
		m.noError(os.Mkdir(filepath.Join(replica.deps.Root, "config"), 0o700))
		replica.start()
		defer replica.stop()
		copyTable := func() {
			page, _ := m.Component().Page("")
			m.noError(replica.Component().Restore([][]byte{page}))
		}
		copyTable()
		replica.hasFormatAfter(0, dataformat.Base)
		m.noError(m.Finish(m.t.Context()))
		copyTable()
		replica.hasFormatAfter(0, dataformat.Current)
	})
}

func TestBytesOfFileAndPage(t *testing.T) {
	withMaster(t, func(m *master) {
		m.logEnd = 7
		m.start()
		m.stop()
		m.waited.Store(int64(time.Minute))
		m.noError(m.Component().Close())
		file, err := os.ReadFile(filepath.Join(m.deps.Root, "config", "upgrade.json"))
		m.noError(err)
		head := fmt.Sprintf(`{"finishedFormat":%d`, dataformat.Reversible)
		want := fmt.Sprintf(`%s,"logEnd":7,"newestFormat":%d,"waitedSeconds":60}`, head, dataformat.Current)
		if string(file) != want {
			m.t.Errorf("the file is %s, want %s", file, want)
		}
		want = fmt.Sprintf(`%s,"storedFormat":%d}`, head, dataformat.Base)
		if page, next := m.Component().Page(""); string(page) != want || next != "" {
			m.t.Errorf("the page is %s and ends at %q, want %s", page, next, want)
		}
	})
}
