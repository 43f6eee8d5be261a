// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// presence has the results of the last search for objects whose messages are about to leave the log. The master has verified each upload,
// but that may be hours ago, and the same file:// URL can be another directory at another server.
type presence struct {
	fault faultlog.Fault

	mu        vsync.Mutex
	searching bool
	passed    map[string]bool // by the name of the object
	missing   error           // for the object at which the search has ended, or nil
	usedAt    time.Time       // when passed was first used; zero: not yet
}

const (
	presenceLife  = 10 * time.Minute // of results
	presenceAhead = 256              // objects of the following log files that are looked for, too
	presenceTime  = 5 * time.Second  // for each object
)

// checkPresent returns an error unless the archive was recently asked for the objects that have the tiered messages of the log between two
// physical offsets, and has reported none as missing. It does not block, but begins a search.
func (t *Tier) checkPresent(c *catalog, begin, end int64) error {
	var local []*object
	for name := range t.Topics() {
		if a := c.topics[name]; a != nil {
			for i := len(a.objects) - 1; i >= 0 && a.objects[i].Last >= begin; i-- {
				local = append(local, a.objects[i])
			}
		}
	}
	slices.SortFunc(local, func(a, b *object) int { return cmp.Compare(a.First, b.First) })
	needed, _ := slices.BinarySearchFunc(local, end, func(o *object, end int64) int { return cmp.Compare(o.First, end) })
	if needed == 0 {
		return nil
	}
	p := &t.presence
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.usedAt.IsZero() {
		p.usedAt = time.Now()
	}
	if time.Since(p.usedAt) < presenceLife && !slices.ContainsFunc(local[:needed], func(o *object) bool { return !p.passed[o.Name] }) {
		return nil
	}
	if !p.searching {
		p.searching = t.cache.spawn(func(ctx context.Context) { t.search(ctx, c.place, local[:min(needed+presenceAhead, len(local))]) })
	}
	return cmp.Or(p.missing, errors.New("their objects are being looked for in the tiered store"))
}

// search looks for objects until one is missing or refused. If the archive does not answer, all pass: an outage must not fill the disk with messages
// whose upload was verified. That does not hold for the objects of a mirror, which may never have been copied.
func (t *Tier) search(ctx context.Context, place string, objects []*object) {
	passed := map[string]bool{}
	var err, missing error
	for _, o := range objects {
		if err == nil {
			err = t.lookFor(ctx, place, o)
		}
		if err != nil && t.isCopy(o) {
			missing = fmt.Errorf("an object of the mirror may not be copied yet: %w", err)
			break
		}
		if isAnswer(err) && err != nil {
			if missing = err; !errors.Is(err, archive.ErrRefused) {
				missing = fmt.Errorf("%w. All brokers of the group need the same tiered store", err)
			}
			break
		}
		passed[o.Name] = ctx.Err() == nil
	}
	p := &t.presence
	if missing != nil && (t.d.Mirrored == nil || t.d.Mirrored() < math.MaxInt64) { // a mirror that follows shows that as lag
		t.reads.failures.Add(1)
		p.fault.FailedBecause(t.d.Logger, slog.LevelError, "uploaded messages are not in the tiered store, and stay on the local disk", missing)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.searching, p.passed, p.missing, p.usedAt = false, passed, missing, time.Time{}
}

// lookFor reads the last block of an object, which has a checksum: a proxy may answer any request with a web page.
func (t *Tier) lookFor(ctx context.Context, place string, o *object) error {
	if t.d.Archive == nil {
		return errNoURL
	}
	ctx, cancel := context.WithTimeout(ctx, presenceTime)
	defer cancel()
	_, err := t.d.Archive.ReadBlock(ctx, place+o.Name, o.Index)
	return err
}

// isAnswer reports whether the result of a read shows what this broker can get. Other errors say nothing about that.
func isAnswer(err error) bool {
	_, damaged := errors.AsType[*archive.DamageError](err)
	return err == nil || damaged || errors.Is(err, archive.ErrRefused) || errors.Is(err, archive.ErrNoBucket) || errors.Is(err, errNoURL)
}
