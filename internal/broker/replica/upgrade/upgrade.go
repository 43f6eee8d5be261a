// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package upgrade

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config holds the settings of upgrades. The keys are Goddard's own.
type Config struct {
	// Delay is how long all servers must have run the new version until the upgrade finishes by itself; 0: it never does.
	Delay time.Duration `rmq:"upgradeFinishDelaySeconds,s,min=0,max=31622400"`
}

// DefaultConfig returns the default settings.
func DefaultConfig() Config { return Config{Delay: 7 * 24 * time.Hour} }

// Deps holds the dependencies of an Upgrade.
type Deps struct {
	Logger *slog.Logger
	FS     vfs.FS
	Root   string // of the store
	Config func() *Config
	Format *dataformat.Gate
	// New is set for a master without controllers whose directory no broker has used before.
	New    bool
	LogEnd func() int64
	Term   *statelog.Term
	// Mirrors reports whether the group copies another cluster.
	Mirrors func() bool
	// Controllers sends a request to their leader, see Controllers.Ask. nil: the group has no controllers.
	Controllers func(ctx context.Context, code int32) (protocol.UpgradeStatus, error)
}

// Upgrade is the upgrade of a broker. The caller adds Table to the state of the broker, and runs Run in every role.
type Upgrade struct {
	d      Deps
	wake   chan struct{}
	leads  atomic.Bool
	waited atomic.Int64 // the time.Duration for which there was no blocker
	// decided is set when the controllers are known to have finished the upgrade.
	decided atomic.Bool
	// answered is set when the controllers have reported the state of the upgrade at least once.
	answered atomic.Bool
}

// Open reads the state of the upgrade. The store must be open.
//
// A broker group without controllers is a new installation if its master starts on an unused data directory (Deps.New).
// Open allows such a master to write the newest format. But the master moves to a higher format only when a record
// needs it, so that Java slaves can copy its log for as long as possible.
func Open(d Deps) *Upgrade {
	u := &Upgrade{d: d, wake: make(chan struct{}, 1)}
	if u.load(); d.New {
		u.inherit(dataformat.Current)
	}
	return u
}

func (u *Upgrade) finished() bool { return u.d.Format.Finished() == dataformat.Current }

// Unfinished reports whether the upgrade to a format is known not to be finished. It returns false at a broker that may
// just not have learned of the end: before the controllers have answered, at a slave without controllers, and in a
// mirror.
func (u *Upgrade) Unfinished(format int) bool {
	known := u.answered.Load()
	if u.d.Controllers == nil {
		known = u.leads.Load()
	}
	return known && !u.d.Mirrors() && u.d.Format.Finished() < format
}

// left returns the rest of the delay, and whether the upgrade finishes by itself at all.
func (u *Upgrade) left() (left time.Duration, automatic bool) {
	delay := u.d.Config().Delay
	return max(delay-time.Duration(u.waited.Load()), 0), delay > 0
}

// Status asks the controllers and the other brokers of the group for their formats. It blocks.
func (u *Upgrade) Status(ctx context.Context) protocol.UpgradeStatus {
	s := protocol.UpgradeStatus{Newest: dataformat.Current, Finished: dataformat.Current}
	var blockers dataformat.Blockers
	if u.d.Controllers != nil && !u.decided.Load() {
		cluster, err := u.d.Controllers(ctx, protocol.ControllerGetUpgrade)
		if blockers = cluster.Blockers; err != nil {
			blockers.AddUnknown(err.Error())
		}
		s.Finished, s.Inherits = max(cluster.Finished, dataformat.Reversible), cluster.Inherits
		u.d.Format.Finish(cluster.Finished)
		u.decided.CompareAndSwap(false, cluster.Finished >= dataformat.Current)
		u.answered.CompareAndSwap(false, err == nil)
	}
	if s.Finished = min(s.Finished, u.d.Format.Finished()); s.Finished == s.Newest {
		return s
	}
	s.Mirror = u.d.Mirrors()
	if len(blockers) == 0 && !s.Mirror { // the brokers of a mirror form no group yet
		var err error
		if blockers, err = u.d.Format.Blockers(dataformat.Current); err != nil {
			blockers.AddUnknown(err.Error())
		}
	}
	left, automatic := u.left()
	s.Blockers, s.Automatic, s.SecondsLeft = blockers, automatic && !s.Mirror, int64(left/time.Second)
	return s
}

// Finish finishes the upgrade at a master. It returns when the controllers have stored that, and the group has the newest format.
func (u *Upgrade) Finish(ctx context.Context) error {
	if refusal := u.d.Term.Refusal(); refusal != nil {
		return refusal
	}
	if s := u.Status(ctx); len(s.Blockers) > 0 {
		return fmt.Errorf("the upgrade cannot be finished yet: %s", dataformat.Blockers(s.Blockers))
	}
	if err := u.decide(ctx); err != nil {
		return err
	}
	if err := u.d.Format.FinishAndRaise(dataformat.Current); err != nil {
		return err
	}
	return u.d.Term.Write(statelog.Upgrade, u.encode()).Wait() // a replica that misses the record raises its format when it connects
}

// decide has the controllers finish the upgrade of the cluster, if there are any.
func (u *Upgrade) decide(ctx context.Context) error {
	if u.d.Controllers == nil || u.decided.Load() {
		return nil
	}
	cluster, err := u.d.Controllers(ctx, protocol.ControllerFinishUpgrade)
	if err != nil {
		return err
	}
	if cluster.Finished < dataformat.Current {
		return fmt.Errorf("the controllers do not understand data format %d: upgrade them", dataformat.Current)
	}
	u.d.Format.Finish(cluster.Finished)
	u.decided.Store(true)
	return nil
}

// Limits of the pause between two looks at an unfinished upgrade. The pause doubles, because a new cluster needs only a moment.
const minPause, maxPause = 100 * time.Millisecond, 30 * time.Second

// Run counts how much of Config.Delay has passed, and finishes the upgrade when that is due. It returns when ctx ends.
//
// Each broker has its own count, which advances only while the broker runs. The count uses the monotonic clock, so a
// wrong time of day cannot shorten the delay. It restarts from zero when the broker learns that another server runs an
// older version. A crash or a rollback can restart it too (see Upgrade.load).
func (u *Upgrade) Run(ctx context.Context) error {
	for pause, last := minPause, time.Now(); ; {
		var again <-chan time.Time
		elapsed := time.Since(last)
		if last = last.Add(elapsed); u.pending() {
			if err := u.advance(ctx, min(elapsed, 2*maxPause)); err != nil { // a longer time means that the process was frozen
				u.d.Logger.Debug("the upgrade is not finished yet", "err", err)
			}
			if left, _ := u.left(); left > 0 {
				pause = min(pause, max(left, minPause))
			}
			again = time.After(pause)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-u.wake:
			pause = minPause
		case <-again:
			pause = min(2*pause, maxPause)
		}
	}
}

// pending reports whether this broker still has to do or to learn something.
func (u *Upgrade) pending() bool {
	if u.d.Controllers == nil {
		return u.leads.Load() && !u.finished() // a slave learns it from its master
	}
	return !u.decided.Load() || u.leads.Load() && !u.d.Format.Allows(dataformat.Current)
}

// advance takes the next step. elapsed is the time since the last call.
func (u *Upgrade) advance(ctx context.Context, elapsed time.Duration) error {
	s := u.Status(ctx)
	if blockers := dataformat.Blockers(s.Blockers); len(blockers) > 0 {
		if blockers.HasOlder() {
			u.waited.Store(0)
		}
		return nil
	}
	if s.Inherits && u.finished() {
		if err := u.decide(ctx); err != nil {
			return err
		}
	}
	if !s.Mirror { // otherwise a promotion would end the way back at once
		u.waited.Add(int64(elapsed))
	}
	left, automatic := u.left()
	if due := automatic && left == 0 || u.decided.Load(); due && u.leads.Load() && u.pending() {
		return u.Finish(ctx)
	}
	return nil
}
