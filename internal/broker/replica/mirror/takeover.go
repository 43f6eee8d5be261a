// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

// A mirror asks the same test as a replica: see state.State.Lacks.

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// table adds the objects that are not copied to the test.
func (f *Follower) table() state.Component {
	return state.Component{Name: "copies of tiered objects", LackKind: protocol.LackTiered, Lacks: func() error {
		if f.Phase() == protocol.MirrorPromoted {
			return nil
		}
		return f.objects.Missing().Err
	}}
}

// CheckTakeover compares the mirror with its source, and returns all that it lacks.
func (f *Follower) CheckTakeover(ctx context.Context) []protocol.Lack {
	compared := f.d.State.Compare(ctx, tables{f})
	if ctx.Err() == nil && f.session.Load() != nil { // the status has its own words for a source that does not answer
		lasting := slices.DeleteFunc(slices.Clone(compared), func(l protocol.Lack) bool { return !l.Acceptable() })
		f.locked(func() { f.compared = lasting })
	}
	return append(f.d.State.Lacks(), compared...)
}

// lacks is like CheckTakeover with the last comparison. It does not block.
func (f *Follower) lacks() []protocol.Lack {
	lacks := f.d.State.Lacks()
	f.locked(func() { lacks = append(lacks, f.compared...) })
	return lacks
}

// incomplete returns the first lack that no operator can accept, or nil.
func incomplete(lacks []protocol.Lack) error {
	for _, l := range lacks {
		if !l.Acceptable() {
			return errors.New(l.Text)
		}
	}
	return nil
}

const (
	comparePause = time.Minute
	compareShare = 20 // a comparison can have a request for each topic, so the pause is also this many times as long as the last comparison
)

// keepComparing repeats the comparison for the status.
func (f *Follower) keepComparing(ctx context.Context) error {
	for pause := time.Second; sleep.For(ctx, pause); {
		if s := f.session.Load(); s != nil && f.HasTables() && f.d.State.Copied() && f.Phase() == protocol.MirrorFollowing && s.awaitLog(ctx) == nil {
			began := time.Now()
			f.CheckTakeover(ctx)
			pause = max(comparePause, compareShare*time.Since(began))
		}
	}
	return nil
}
