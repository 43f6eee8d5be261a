// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package schedule

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/text/redact"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config holds the settings and dependencies of a Scheduler.
type Config struct {
	Cluster  string
	Archive  *archive.Archive
	Interval time.Duration
	Keep     int32 // 0: all
	Logger   *slog.Logger
	// KeyFile is the backup key, and ClusterKeyFile its default. They are read for each backup. If both are "", secret
	// keys are left out.
	KeyFile, ClusterKeyFile string
}

const (
	maxPause    = 10 * time.Second // between two rounds
	maxRetry    = time.Minute      // after a failed attempt
	peerTimeout = 5 * time.Second
	listTimeout = 2 * time.Minute
	stallTime   = 30 * time.Minute
	maxListed   = 50          // backups in the status
	maxSkew     = time.Minute // a time that is further in the future is from a wrong clock, and must not delay backups
)

// Scheduler makes the backups of a cluster when it is this server's turn.
type Scheduler struct {
	cfg      Config
	status   vsync.Pointer[protocol.BackupSchedule] // only Run replaces it
	failures atomic.Int64
}

// New returns a Scheduler. It does not access the archive.
func New(cfg Config) (*Scheduler, error) {
	s := &Scheduler{cfg: cfg}
	if _, err := s.readKey(); err != nil {
		return nil, err
	}
	s.status.Store(&protocol.BackupSchedule{Process: rand.Text(), URL: cfg.Archive.String(), IntervalMs: cfg.Interval.Milliseconds(), Keep: cfg.Keep})
	return s, nil
}

func (s *Scheduler) readKey() (*backup.Key, error) {
	if s.cfg.KeyFile == "" {
		return backup.DefaultKey(s.cfg.ClusterKeyFile)
	}
	key, err := backup.ReadKey(s.cfg.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("backupKeyFile: %w", err)
	}
	return key, nil
}

// Status returns the current state, which must not be modified.
func (s *Scheduler) Status() *protocol.BackupSchedule { return s.status.Load() }

func (s *Scheduler) update(change func(*protocol.BackupSchedule)) {
	next := *s.Status()
	change(&next)
	s.status.Store(&next)
}

// SetCluster replaces Config.Cluster, before Run. A mirror learns the name from its source.
func (s *Scheduler) SetCluster(name string) { s.cfg.Cluster = name }

// Run makes backups until ctx ends. nameServers returns the current name servers of the cluster.
func (s *Scheduler) Run(ctx context.Context, a *admin.Conn, nameServers func() []string) {
	pause := min(s.cfg.Interval/10, maxPause)
	for sleep.For(ctx, min(pause, 2*time.Second)); ctx.Err() == nil; sleep.For(ctx, pause) {
		a.SetNameServers(nameServers())
		err := s.round(ctx, a)
		failed := err != nil && ctx.Err() == nil
		s.update(func(st *protocol.BackupSchedule) {
			if st.Running = false; failed {
				st.Error = fmt.Sprintf("%.1000s", redact.Text(err.Error()))
				st.FailedAt = s.cfg.Archive.Now()
			}
		})
		if failed {
			s.failures.Add(1)
			s.cfg.Logger.Error("scheduled backup failed", "archive", s.cfg.Archive.String(), "err", err)
		}
	}
}

// round learns what the other servers have done, and makes a backup if one is due and it is this server's turn.
func (s *Scheduler) round(ctx context.Context, a *admin.Conn) error {
	asking, cancel := context.WithTimeout(ctx, peerTimeout)
	servers, err := clusteradmin.BackupSchedules(asking, a, admin.Target{Cluster: s.cfg.Cluster})
	cancel()
	servers = slices.DeleteFunc(servers, func(other clusteradmin.ServerSchedule) bool { return other.URL != s.Status().URL })
	s.update(func(st *protocol.BackupSchedule) {
		for _, other := range servers {
			if other.ListedAt.After(st.ListedAt) && other.ListedAt.Sub(s.cfg.Archive.Now()) < maxSkew {
				st.Backups, st.ListedAt = other.Backups, other.ListedAt
			}
		}
	})
	switch st := s.Status(); {
	case s.cfg.Archive.Now().Sub(st.FailedAt).Abs() < min(s.cfg.Interval, maxRetry):
		return nil
	case !isDue(st.Backups, s.cfg.Interval, s.cfg.Archive.Now()):
		return nil
	case len(servers) == 0:
		return err
	case nextWorker(servers) != st.Process:
		return nil
	}
	asking, cancel = context.WithTimeout(ctx, peerTimeout)
	cluster, err := backup.Identify(asking, a, s.cfg.Cluster)
	if cancel(); err != nil {
		return err
	}
	if err := s.list(ctx, cluster); err != nil {
		return err
	}
	if isDue(s.Status().Backups, s.cfg.Interval, s.cfg.Archive.Now()) { // the archive may have a backup that no running server knows
		if err := s.backUp(ctx, a); err != nil {
			return err
		}
	}
	s.update(func(st *protocol.BackupSchedule) { st.Error, st.FailedAt = "", time.Time{} })
	return nil
}

func isDue(backups []protocol.BackupSummary, interval time.Duration, now time.Time) bool {
	return !slices.ContainsFunc(backups, func(b protocol.BackupSummary) bool {
		age := now.Sub(b.Began)
		return -maxSkew < age && age < interval
	})
}

// nextWorker returns the process that makes the next backup, or "" while one is running. servers is sorted by address, and not empty.
func nextWorker(servers []clusteradmin.ServerSchedule) string {
	if slices.ContainsFunc(servers, func(s clusteradmin.ServerSchedule) bool { return s.Running }) {
		return ""
	}
	return slices.MinFunc(servers, func(a, b clusteradmin.ServerSchedule) int { return a.FailedAt.Compare(b.FailedAt) }).Process
}

// list reads the newest backups from the archive.
func (s *Scheduler) list(ctx context.Context, cluster backup.Identity) error {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	newest, err := backup.Newest(ctx, s.cfg.Archive, cluster, maxListed)
	if err == nil {
		s.update(func(st *protocol.BackupSchedule) { st.Backups, st.ListedAt = newest, s.cfg.Archive.Now() })
	}
	return err
}

func (s *Scheduler) backUp(ctx context.Context, a *admin.Conn) error {
	s.update(func(st *protocol.BackupSchedule) { st.Running = true })
	key, err := s.readKey()
	if err != nil {
		return err
	}
	var progress backup.Progress
	ctx, stop := whileProgressing(ctx, &progress)
	defer stop()
	m, err := backup.Create(ctx, backup.CreateOptions{
		Admin: a, Cluster: s.cfg.Cluster, Archive: s.cfg.Archive, Key: key, Progress: &progress,
		Notice: func(text string) { s.cfg.Logger.Warn("scheduled backup: " + text) },
	})
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	s.cfg.Logger.Info("scheduled backup created", "id", m.ID(), "bytes", m.Bytes(), "uploaded", progress.Copied.Load(), "secret_keys", m.Summary().SecretKeys)
	if err = s.prune(ctx, m.Identity()); err != nil {
		err = fmt.Errorf("backup %s was created, but old backups were not deleted: %w", m.ID(), err)
	}
	if !m.Complete() {
		err = errors.Join(err, fmt.Errorf("backup %s lacks messages that are damaged in the cluster: 'goddard backup list -o json' names them", m.ID()))
	}
	return errors.Join(err, s.list(ctx, m.Identity()))
}

func (s *Scheduler) prune(ctx context.Context, cluster backup.Identity) error {
	if s.cfg.Keep == 0 || cluster.Unconfirmed() {
		return nil
	}
	plan, err := backup.PlanScheduledPruning(ctx, s.cfg.Archive, int(s.cfg.Keep), cluster)
	if err != nil {
		return err
	}
	return plan.Apply(ctx, s.cfg.Archive)
}

// whileProgressing returns a context that ends if a backup stalls, as on a network file system that hangs. Another server then takes over.
func whileProgressing(parent context.Context, p *backup.Progress) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	var watching sync.WaitGroup
	watching.Go(func() {
		for ctx.Err() == nil {
			before := p.Done.Load()
			if sleep.For(ctx, stallTime); p.Done.Load() == before {
				cancel(fmt.Errorf("the backup has made no progress for %s", stallTime))
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		watching.Wait()
	}
}
