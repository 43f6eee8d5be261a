// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// progress is config/mirror.json: what an operator needs to know of a mirror that starts while its source is lost. See protocol.MirrorGroup.
// Where the copy continues follows from the log alone.
type progress struct {
	SourceAddr    string `json:"sourceAddr"`
	SourceKind    string `json:"sourceKind"`
	SourceEnd     int64  `json:"sourceEnd"`
	CompleteUntil int64  `json:"completeUntil"`
	HasTables     bool   `json:"hasTables"`
}

const savePause = 10 * time.Second

func (f *Follower) progressPath() string { return filepath.Join(f.d.Root, "config", "mirror.json") }

func (f *Follower) loadProgress() {
	_, err := statefile.Load(f.d.FS, f.progressPath(), func(b []byte) error { return javajson.Unmarshal(b, &f.progress) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.progress = progress{}
		f.d.Logger.Warn("the mirror counts as incomplete until it has reached its source", "err", err)
	}
}

func (f *Follower) current() (p progress) {
	f.locked(func() { p = f.progress })
	return p
}

// keepProgress saves the progress at intervals, and when ctx ends.
func (f *Follower) keepProgress(ctx context.Context) error {
	var failed faultlog.Fault
	for saved, savedAt := f.current(), time.Now(); ctx.Err() == nil; {
		background.Wait(ctx, time.Second, nil)
		p := f.current()
		if p == saved || ctx.Err() == nil && time.Since(savedAt) < savePause && p.HasTables == saved.HasTables && p.SourceAddr == saved.SourceAddr {
			continue
		}
		err := f.m.Store.Sync()
		if err == nil {
			err = statefile.Write(f.d.FS, f.progressPath(), javajson.Marshal(&p, javajson.Standard))
		}
		if err != nil {
			failed.FailedBecause(f.d.Logger, slog.LevelWarn, "cannot save the progress of the mirror, retrying", err)
			continue
		}
		saved, savedAt = p, time.Now()
	}
	return nil
}

// completeUntil notes that the mirror has all messages up to a time. The clock of the source may be ahead.
func (f *Follower) completeUntil(millis int64) {
	f.locked(func() {
		f.progress.CompleteUntil = min(max(f.progress.CompleteUntil, millis), f.m.Store.TimeOfDay().UnixMilli())
	})
}

// SourceAddr returns the address of the master that is copied, or was last; "" if there was none.
func (f *Follower) SourceAddr() string { return f.current().SourceAddr }

// HasTables reports whether the first copy is complete.
func (f *Follower) HasTables() bool { return f.current().HasTables }

// OldMessages returns the offset at which the log begins, and the offset below which all its messages are expired or
// tiered.
func (f *Follower) OldMessages() (begin, neededFrom int64) {
	extent := f.m.Store.Extent()
	return extent.Begin, extent.NeededFrom
}

// Status returns the state of the copy, without the fields that describe the broker.
func (f *Follower) Status() protocol.MirrorGroup {
	p, standing := f.current(), f.Standing()
	g := protocol.MirrorGroup{
		Name: f.d.Group, State: protocol.MirrorPromoted, SourceAddr: p.SourceAddr, SourceKind: p.SourceKind, LogEnd: f.m.Store.LogEnd(), SourceEnd: p.SourceEnd,
		CompleteUntil: p.CompleteUntil, HasTables: p.HasTables, Forwarding: standing.Phase == protocol.MirrorForwarding, Forced: standing.Forced,
	}
	if standing.Phase == protocol.MirrorPromoted {
		return g
	}
	if g.LagBytes = max(g.SourceEnd-g.LogEnd, 0); p.CompleteUntil > 0 {
		g.LagMillis = max(f.m.Store.TimeOfDay().UnixMilli()-p.CompleteUntil, 0)
	}
	missing := f.objects.Missing()
	g.LagBytes, g.LagMillis, g.Lacks = g.LagBytes+missing.Bytes, max(g.LagMillis, missing.For.Milliseconds()), f.lacks()
	_, fault := f.connected()
	switch {
	case stops(fault):
		g.State = protocol.MirrorStopped
	case fault != nil:
		g.State = protocol.MirrorConnecting
	default:
		if fault, g.State = cmp.Or(incomplete(g.Lacks), f.d.State.CopyFault()), protocol.MirrorFollowing; fault != nil || !p.HasTables {
			g.State = protocol.MirrorCopying
		}
	}
	if fault != nil {
		g.Reason = fault.Error()
	}
	return g
}
