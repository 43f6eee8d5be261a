// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Follower.
type Deps struct {
	Site
	Logger *slog.Logger
	FS     vfs.FS
	// Root is the directory of the store.
	Root  string
	Group string
	// FileSize is the size of each file of the log, in bytes.
	FileSize int64
	// TierURL is the value of the setting tieredStoreURL.
	TierURL string
	Format  *dataformat.Gate
	// Inherit adopts the settings of the source, before the source's log is copied. If it fails, the log is not copied.
	Inherit func(settings map[string]string) error
	State   *state.State
	Tier    *tier.Tier
	Java    Opener
}

// Member holds what a Follower needs from the role of its broker (package role).
type Member struct {
	Store *store.Store
	// CopyDamaged is like replication.FollowerOptions.CopyDamaged. It uses call to ask the source's master.
	CopyDamaged func(ctx context.Context, call Call, offset int64, received []byte) (copied bool, err error)
	// Relisted is called when Standing.BrokerID has changed. It must not block.
	Relisted func()
}

// Follower copies one broker group of the source to one broker. The broker calls New, Attach and Run, in this order. It
// may call the other methods at any time after Attach.
type Follower struct {
	d       Deps
	m       Member
	objects *tier.Copies
	// session is the connection over which the log is being copied. It is nil until the history of the mirror has been
	// compared with that of the source.
	session vsync.Pointer[session]
	// refresh passes requests for a new copy of the tables to followTables.
	refresh chan chan error
	// retry receives a value to end the pause between two attempts to connect.
	retry chan struct{}
	// last is the physical offset of the last record in the log, or -1. Only followLog uses it.
	last int64
	// sourceBegin is the result of SourceBegin.
	sourceBegin atomic.Int64

	// promoted caches that the group is promoted, so that requests no longer have to ask the controller.
	promoted atomic.Bool

	mu       vsync.Mutex
	progress progress
	// fault is the reason why there is no session.
	fault error
	// compared lists what the mirror lacked at its last comparison with the source.
	compared []protocol.Lack
}

// New returns a Follower that continues from the progress that an earlier run has saved.
func New(d Deps) *Follower {
	f := &Follower{
		d:       d,
		objects: d.Tier.Copies(),
		refresh: make(chan chan error),
		retry:   make(chan struct{}, 1),
		last:    -1,
	}
	f.fault = errors.New("the source has not answered yet")
	if d.Remote == nil {
		f.fault = errNoSource
	}
	f.loadProgress()
	d.State.Add(f.table())
	return f
}

// SourceBegin returns the physical offset at which the log of the source began at its last answer, or 0 before the first.
func (f *Follower) SourceBegin() int64 { return f.sourceBegin.Load() }

// Attach gives the Follower the store of its broker. It is called when the store is open.
func (f *Follower) Attach(m Member) { f.m = m }

var (
	errNoSource = errors.New("this server was started without --mirror. Add the flag, " +
		"or end the mirror with 'goddard mirror promote --force'")
	errPromoted = errors.New("the mirror was promoted")
)

const (
	// standingPause is the time between two checks for the promotion while clients may be waiting for it.
	standingPause = 20 * time.Millisecond
	// connectPause is the time between two attempts to connect to the source.
	connectPause = 500 * time.Millisecond
	// stoppedPause replaces connectPause when the mirror has stopped. The mirror keeps trying, because the right source
	// may come back.
	stoppedPause = 10 * time.Second
	// finishPause is the time within which the promotion is expected after Finish. See session.finishing.
	finishPause = 3 * time.Second
	// masterPause is the time between two checks of whether the source has another master.
	masterPause = 5 * time.Second
)

// Run copies the source until the group is promoted, or ctx ends. The error may be a *state.QueueTypeError.
func (f *Follower) Run(ctx context.Context) error {
	// The mirror copies only confirmed records, so its whole log is confirmed.
	f.m.Store.Confirm(f.m.Store.LogEnd())
	if f.Phase() == protocol.MirrorPromoted {
		return f.endCopy()
	}
	err := background.RunAll(ctx, f.awaitPromotion, f.followLog, f.followTables, f.followObjects, f.keepProgress,
		f.keepComparing)
	if errors.Is(err, errPromoted) {
		f.d.Logger.Info("the mirror is promoted, and no longer follows its source", "log_end", f.m.Store.LogEnd(),
			events.Mirror.Attr())
		if err := f.objects.Missing().Err; err != nil {
			f.d.Logger.Warn("the promoted mirror lacks tiered objects; the master uploads those again whose messages "+
				"are in its log", "err", err)
		}
		return f.endCopy()
	}
	return err
}

// endCopy is called after the promotion. If the mirror has never finished a copy of the tables, endCopy drops the
// recorded progress of deliveries. That progress may be ahead of the log, because the first copy of the tables does not
// wait for the log. See tables.isFirstCopy.
func (f *Follower) endCopy() error {
	if f.HasTables() {
		return nil
	}
	return f.d.State.ForgetDeliveries()
}

// Standing returns what the mirror's controllers have decided about this group.
func (f *Follower) Standing() Standing { return f.d.Standing() }

// Phase returns the phase of the group: following, forwarding or promoted. See protocol.MirrorDecision.
func (f *Follower) Phase() string {
	if f.promoted.Load() {
		return protocol.MirrorPromoted
	}
	phase := f.Standing().Phase
	if phase == protocol.MirrorPromoted {
		f.promoted.Store(true)
	}
	return phase
}

// Remote returns the client for the source cluster. It is nil if the server was started without --mirror.
func (f *Follower) Remote() *Remote { return f.d.Remote }

// awaitPromotion returns errPromoted when the group is promoted, and nil when ctx ends. Meanwhile it calls
// Member.Relisted for each new broker id.
func (f *Follower) awaitPromotion(ctx context.Context) error {
	for id := int64(-1); ctx.Err() == nil; {
		now := f.Standing()
		pause := 10 * standingPause
		switch now.Phase {
		case protocol.MirrorPromoted:
			return errPromoted
		case protocol.MirrorForwarding:
			pause = standingPause
		}
		if id != now.BrokerID {
			id = now.BrokerID
			f.m.Relisted()
		}
		background.Wait(ctx, pause, nil)
	}
	return nil
}

// stops reports whether an error stops the mirror until an operator acts.
func stops(err error) bool {
	return errors.Is(err, ErrOvertaken) || errors.Is(err, ErrOtherHistory) || errors.Is(err, ErrUnsupported) ||
		errors.Is(err, errNoSource)
}

// followLog copies the log of the source until ctx ends. After each failure, it connects again.
func (f *Follower) followLog(ctx context.Context) error {
	var failed, stopped faultlog.Fault
	for ctx.Err() == nil {
		err := f.findLastRecord()
		if err == nil {
			err = f.runSession(ctx)
		}
		if ctx.Err() != nil {
			break
		}
		if errors.Is(err, ErrOtherHistory) {
			err = fmt.Errorf("%w. The mirror keeps what it has: promote it, "+
				"or start a new mirror with empty data directories", err)
		} else if errors.Is(err, ErrOvertaken) {
			err = fmt.Errorf("%w. The mirror keeps what it has. To copy the source again, "+
				"stop this server and move %s away", err, f.d.Root)
		}
		f.locked(func() {
			if stops(err) || !stops(f.fault) {
				f.fault = err
			}
		})
		pause := connectPause
		if stops(err) {
			pause = stoppedPause
			stopped.FailedBecause(f.d.Logger, slog.LevelError, "the mirror has stopped", err)
		} else {
			failed.FailedBecause(f.d.Logger, slog.LevelWarn, "the source of the mirror is not copied, retrying", err)
		}
		background.Wait(ctx, pause, f.retry)
	}
	return nil
}

// findMaster returns the address of the source's master. If the name servers list none, it returns the last known
// address. The name servers may be down, or may no longer list a master that was fenced for a cut-over.
func (f *Follower) findMaster(ctx context.Context) (string, error) {
	if f.d.Remote == nil {
		return "", errNoSource
	}
	masters, err := f.d.Remote.Masters(ctx)
	if addr := cmp.Or(masters[f.d.Group].Addr, f.SourceAddr()); addr != "" {
		return addr, nil
	}
	return "", cmp.Or(err, fmt.Errorf("the name servers of the source have no master of %s", f.d.Group))
}

// connected returns the present session, or an error that says why there is none.
func (f *Follower) connected() (s *session, err error) {
	s = f.session.Load()
	if s == nil {
		f.locked(func() { err = cmp.Or(f.fault, errReconnected) })
	}
	return s, err
}

func (f *Follower) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// Finish copies the rest of the log, the tables and the tiered objects from a source that is fenced, which means that
// it accepts no more messages. If Finish returns nil, everything is on disk.
func (f *Follower) Finish(ctx context.Context) error {
	for {
		background.Notify(f.retry)
		err := f.finishOnce(ctx)
		if err == nil || stops(err) || errors.Is(err, tier.ErrNoCopies) || errors.Is(err, tier.ErrNotOwner) {
			return err
		}
		background.Wait(ctx, 100*time.Millisecond, nil)
		if ctx.Err() != nil {
			return err
		}
	}
}

func (f *Follower) finishOnce(ctx context.Context) error {
	s, err := f.connected()
	if err != nil {
		return err
	}
	s.finishing.Store(new(time.Now().Add(finishPause)))
	steps := []func(context.Context) error{s.awaitLog, f.refreshTables, s.awaitLog, f.d.State.SaveApplied,
		f.copyObjects}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	f.locked(func() { f.progress.HasTables = true })
	return incomplete(f.d.State.Lacks())
}
