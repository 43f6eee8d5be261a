// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// uploads is what other goroutines know about the uploads of a master.
type uploads struct {
	wake    chan struct{}
	urgent  atomic.Int64 // physical offset: retention waits for the messages below it
	garbage atomic.Bool  // the place may have objects that are not in the catalog

	waiting         vsync.Pointer[time.Time] // since when an upload is due and none has succeeded; nil: none is due
	failure         vsync.Pointer[error]     // of the last round; nil: none
	bytes, failures atomic.Int64
}

// fault returns why messages are not uploaded, or nil.
func (t *Tier) fault() error {
	if t.d.Archive == nil {
		return errNoURL
	}
	if failure := t.uploads.failure.Load(); failure != nil {
		return *failure
	}
	return nil
}

// uploader is the goroutine of a master that changes the archive.
type uploader struct {
	*Tier
	s       *store.Store
	builder builder
	built   time.Time // when builder was used last
	swept   time.Time

	compression compressionGate
}

const (
	roundPause = time.Second      // between two rounds without work
	maxPause   = 15 * time.Second // after many failures
)

// Run uploads messages and deletes expired ones until ctx ends. It runs at the master.
func (t *Tier) Run(ctx context.Context) error {
	if t.d.Archive == nil {
		if needed, _ := t.Use(); needed || len(t.Topics()) > 0 {
			t.d.Logger.Error("tiered topics need tieredStoreURL: their old messages cannot be read, and their new ones stay on the local disk")
		}
		return nil
	}
	u := &uploader{Tier: t, s: t.store.Load()}
	t.uploads.garbage.Store(true) // from earlier masters
	defer t.uploads.waiting.Store(nil)
	var fault faultlog.Fault
	for pause := time.Duration(0); ctx.Err() == nil; {
		shortest := min(roundPause, max(t.d.Config().Delay, 20*time.Millisecond))
		switch more, err := u.round(ctx); {
		case ctx.Err() != nil:
		case err != nil:
			t.uploads.failure.Store(&err)
			t.uploads.failures.Add(1)
			t.uploads.garbage.Store(true)
			fault.Failed(t.d.Logger, slog.LevelError, "cannot write to the tiered store; the messages of tiered topics stay on the local disk", "err", err)
			if pause = min(max(2*pause, shortest), maxPause, 15*shortest); !more {
				background.Wait(ctx, pause, nil)
			}
		default:
			t.uploads.failure.Store(nil)
			fault.Resolved(t.d.Logger, "the tiered store works again")
			if pause = 0; !more {
				t.uploads.waiting.Store(nil)
				background.Wait(ctx, shortest, t.uploads.wake)
			}
		}
	}
	return nil
}

// round uploads one object of each topic that is due, and removes what is expired. more reports whether it has uploaded something.
func (u *uploader) round(ctx context.Context) (more bool, err error) {
	if err := u.expire(ctx); err != nil {
		return false, err
	}
	cfg, now := u.d.Config(), u.s.Now().UnixMilli()
	due := u.backlogs(u.s, u.catalog.Load())
	maps.DeleteFunc(due, func(_ string, b *backlog) bool {
		young := b.oldest > now-cfg.Delay.Milliseconds() && b.oldest <= u.s.TimeOfDay().Add(time.Minute).UnixMilli()
		return young && b.bytes < cfg.ObjectBytes && b.first >= u.uploads.urgent.Load()
	})
	if len(due) > 0 {
		u.uploads.waiting.CompareAndSwap(nil, new(time.Now()))
		if err := u.prepare(ctx); err != nil {
			return false, err
		}
	} else if time.Since(u.built) > time.Minute {
		u.builder = builder{} // its memory
	}
	for _, name := range slices.SortedFunc(maps.Keys(due), func(a, b string) int { return cmp.Compare(due[a].first, due[b].first) }) {
		switch advanced, fault := u.upload(ctx, name, due[name].bytes); {
		case errors.Is(fault, errDeleted):
			u.uploads.garbage.Store(true)
		case fault != nil:
			err = cmp.Or(err, fmt.Errorf("topic %s: %w", name, fault))
		case advanced:
			more = true
			u.uploads.waiting.Store(new(time.Now()))
		}
		if ctx.Err() != nil {
			break
		}
	}
	if err == nil {
		err = u.sweep(ctx)
	}
	return more, err
}

// prepare checks that the archive can be used, and gives the group a place in it.
func (u *uploader) prepare(ctx context.Context) error {
	if err := u.d.Term.Prepare(statelog.Tier); err != nil {
		return err
	}
	known, open := u.catalog.Load().place, u.d.Archive.Check
	if hasObjects, _ := u.Use(); known == "" || u.d.Site != "" && !hasObjects { // a mirror has the place of its source
		open = u.d.Archive.Create
	}
	if err := open(ctx); errors.Is(err, archive.ErrNoArchive) {
		return fmt.Errorf("%w, although this broker group has used one: mount it, or copy the old archive there", err)
	} else if err != nil {
		return err
	}
	place := cmp.Or(known, archive.TierDir(u.d.Group, rand.Text()))
	if err := u.claim(ctx, place); err != nil || known != "" { // before a mirror learns of the place
		return err
	}
	return u.commitUntilDone(ctx, &change{Place: place}, "")
}

// commitUntilDone commits a change and saves the catalog. It gives up only when ctx ends, because the slaves may have the change.
func (u *uploader) commitUntilDone(ctx context.Context, c *change, name string) error {
	for {
		err := u.commit(c, name)
		if err == nil {
			return u.Flush()
		}
		if errors.Is(err, errDeleted) || ctx.Err() != nil {
			return err
		}
		u.uploads.failure.Store(&err)
		background.Wait(ctx, roundPause, nil)
	}
}

// upload uploads the next object of a topic that has about so many bytes to upload. advanced reports whether there was anything.
func (u *uploader) upload(ctx context.Context, name string, bytes int64) (advanced bool, err error) {
	u.setUploading(name)
	defer u.setUploading("")
	if u.d.Topics.Get(name) == nil { // its queues may still exist
		return false, errDeleted
	}
	c, b, limit := u.catalog.Load(), &u.builder, u.d.Config().ObjectBytes
	b.reset()
	b.Out.Compress = u.compression.allows(u.d.Term)
	b.Out.Grow(int(min(bytes, limit) + min(bytes, limit)/16))
	u.built = time.Now()
	ends, err := collect(u.s, c, name, b, limit)
	if err != nil || len(ends) == 0 {
		return false, err
	}
	if err := u.s.Sync(); err != nil { // otherwise a power failure could give these offsets to other messages
		return false, err
	}
	added := &change{Place: c.place, Topics: []topicChange{{Name: name, Ends: ends}}}
	if b.bytes > 0 {
		o := b.finish()
		o.Number = c.number + 1
		ref, err := u.d.Archive.PutVerified(ctx, u.objectStem(c.place, name, o.Number), &b.Out)
		if err != nil {
			return false, err
		}
		u.uploads.bytes.Add(o.Size)
		o.Name = strings.Clone(ref.Name[len(c.place):])
		added.Number, added.Topics[0].Last, added.Topics[0].Objects = o.Number, o.Last, []*object{o}
	}
	return true, u.commitUntilDone(ctx, added, name)
}

func (t *Tier) setUploading(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.uploading = name
}
