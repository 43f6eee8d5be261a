// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	objectsPause  = time.Second
	objectTimeout = time.Minute // the source may have to wait for its tiered store
)

// followObjects copies the objects of the source's tiered store, and notes when the first copy of everything is complete.
func (f *Follower) followObjects(ctx context.Context) error {
	var failed faultlog.Fault
	for ; ctx.Err() == nil; background.Wait(ctx, objectsPause, nil) {
		s := f.session.Load()
		if !f.HasTables() && (s == nil || !f.d.State.Copied()) { // later, the status needs the search also without the source
			continue
		}
		err := f.copyObjects(ctx)
		switch {
		case err != nil && ctx.Err() == nil:
			failed.FailedBecause(f.d.Logger, slog.LevelError, "the mirror lacks tiered messages, retrying", err)
		case err == nil && !f.HasTables() && (!s.goddard || f.d.State.Complete()) && s.awaitLog(ctx) == nil && f.d.State.SaveApplied(ctx) == nil:
			f.locked(func() { f.progress.HasTables = true })
			f.d.Logger.Info("the first copy of the source is complete", "log_end", f.m.Store.LogEnd())
		}
	}
	return nil
}

func (f *Follower) copyObjects(ctx context.Context) error {
	return f.objects.Update(ctx, func(ctx context.Context, name string, at archive.Span) (data []byte, found bool, err error) {
		resp, err := tables{f}.Call(ctx, objectTimeout, &remoting.Command{Code: protocol.ReadForMirror, Header: header.Of(&protocol.ReadForMirrorHeader{
			Part: protocol.MirrorObject, Name: name, Offset: at.Offset, Size: at.Size,
		})})
		if protocol.HasCode(err, protocol.NoMessage) {
			return nil, false, nil
		}
		if err != nil {
			return nil, false, err
		}
		return resp.Body, true, nil
	})
}

// Lead is called at the first master of the group, after state.State.Lead.
func (f *Follower) Lead() error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second) // the controllers replace a master after 4 s
	defer cancel()
	if err := f.objects.ForgetMissing(ctx); err != nil {
		return err
	}
	if f.Status().SourceKind == protocol.MirrorOfGoddard {
		return nil
	}
	return f.d.State.EndLateTransactions()
}
