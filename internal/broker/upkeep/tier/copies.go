// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Copies keeps the archive of a mirror like that of its source. The catalog comes with the log; the objects keep their names.
type Copies struct {
	t *Tier

	mu   vsync.Mutex // held while the archive is used
	done *catalog    // the archive has exactly its objects

	known   sync.Mutex
	present map[string]bool // objects of the catalog that the archive has, by their full names. Changed with both locks
	whole   *catalog        // the archive has all its objects
	fault   error           // of the last Update
	behind  time.Time       // since when no Update has succeeded; zero: the last one has, and none runs
}

// Missing describes the objects of the catalog that are not known to be in the archive of a mirror.
type Missing struct {
	Bytes int64
	For   time.Duration
	// Err is nil while the copying works and the log still has the messages of these objects, as for a moment after each upload of the source.
	Err error
}

// Missing does not wait for the archive.
func (c *Copies) Missing() (m Missing) {
	now, count, inLog := c.t.catalog.Load(), 0, true
	begin, end := c.t.store.Load().LogRange()
	c.known.Lock()
	defer c.known.Unlock()
	if now == c.whole {
		return m
	}
	for _, a := range now.topics {
		for _, o := range a.objects {
			if !c.present[now.place+o.Name] {
				count, m.Bytes, inLog = count+1, m.Bytes+o.Size, inLog && o.First >= begin && o.Last < end
			}
		}
	}
	if count == 0 {
		c.whole = now
		return m
	}
	if !c.behind.IsZero() {
		m.For = time.Since(c.behind)
	}
	if c.fault != nil {
		m.Err = fmt.Errorf("%d tiered objects are not copied: %w", count, c.fault)
	} else if !inLog || m.For > slowCopy {
		m.Err = fmt.Errorf("%d tiered objects are not copied yet", count)
	}
	return m
}

// slowCopy is the time after which objects count as missing although no request has failed.
const slowCopy = 10 * time.Second

func (c *Copies) note(change func()) {
	c.known.Lock()
	defer c.known.Unlock()
	change()
}

// ErrNoCopies is returned by Copies.Update if the broker has no archive.
var ErrNoCopies = errors.New("the source has messages in a tiered store: start the mirror with a tieredStoreURL of its own")

// Fetch is Tier.ReadObject at the source. It may return fewer bytes.
type Fetch func(ctx context.Context, name string, at archive.Span) (data []byte, found bool, err error)

// Copies returns the Copies of a broker that does not lead yet.
func (t *Tier) Copies() *Copies { return &Copies{t: t, present: map[string]bool{}} }

// Update copies the objects that the archive lacks, one at a time, and deletes those that have left the catalog since an earlier call.
func (c *Copies) Update(ctx context.Context, fetch Fetch) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.t.catalog.Load()
	if hasObjects, _ := c.t.Use(); now == c.done || now.place == "" || !hasObjects && len(c.present) == 0 {
		return nil
	}
	c.note(func() { c.behind = cmp.Or(c.behind, time.Now()) })
	err := c.update(ctx, now, fetch)
	c.note(func() {
		if c.fault = err; err == nil {
			c.done, c.behind = now, time.Time{}
		}
	})
	return err
}

func (c *Copies) update(ctx context.Context, now *catalog, fetch Fetch) (failed error) {
	owned, err := c.checkOwner(ctx, now.place)
	if err != nil {
		return err
	}
	expired := maps.Clone(c.present)
	for _, a := range now.topics {
		for _, o := range a.objects {
			if delete(expired, now.place+o.Name); c.has(ctx, now.place, o) {
				continue
			}
			// The place is claimed only now. An old archive of the source records no owner, but would have the object.
			if !owned {
				if err := cmp.Or(c.t.d.Archive.Create(ctx), c.t.claim(ctx, now.place)); err != nil {
					return err
				}
				owned = true
			}
			if err := c.copy(ctx, now.place, o, fetch); err != nil { // an object that is damaged at the source must not hold up the others
				failed = cmp.Or(failed, fmt.Errorf("copy the tiered object %s: %w", o.Name, err))
			}
			if ctx.Err() != nil {
				return cmp.Or(failed, ctx.Err())
			}
		}
	}
	if !owned || c.t.d.Provenance.Record().IsCopy() { // The original of a copied mirror may still need the objects.
		return failed
	}
	for name := range expired {
		if err := c.t.d.Archive.Delete(ctx, name); err != nil {
			return fmt.Errorf("delete an expired object: %w", err)
		}
		c.note(func() { delete(c.present, name) })
	}
	return failed
}

// checkOwner reports whether the mirror owns a place, and returns an error if another cluster does. The objects there are no copies then.
func (c *Copies) checkOwner(ctx context.Context, place string) (owned bool, err error) {
	if c.t.d.Archive == nil {
		return false, ErrNoCopies
	}
	ctx, cancel := context.WithTimeout(ctx, presenceTime)
	defer cancel()
	owner, err := c.t.d.Archive.Owner(ctx, place)
	if owner != "" && owner != c.t.site() {
		c.note(func() { c.present, c.whole = map[string]bool{}, nil })
		return false, c.t.notOwner(place)
	}
	return owner != "", err
}

// has reports whether the archive has an object. Another server of the mirror may have copied it.
func (c *Copies) has(ctx context.Context, place string, o *object) bool {
	name := place + o.Name
	if !c.present[name] && c.t.lookFor(ctx, place, o) == nil {
		c.note(func() { c.present[name] = true })
	}
	return c.present[name]
}

func (c *Copies) copy(ctx context.Context, place string, o *object, fetch Fetch) error {
	var data []byte
	for at := int64(0); at < o.Size; at = int64(len(data)) {
		part, found, err := fetch(ctx, o.Name, archive.Span{Offset: at, Size: o.Size - at})
		if err != nil || !found { // the record of its expiry follows
			return err
		}
		if len(part) == 0 {
			return fmt.Errorf("the source has only %d of its %d bytes", at, o.Size)
		}
		data = append(data, part...)
	}
	if err := c.t.d.Archive.PutCopy(ctx, place+o.Name, data); err != nil {
		return err
	}
	if _, err := c.t.d.Archive.Read(ctx, archive.Ref{Name: place + o.Name, Size: o.Size}, archive.Topic); err != nil {
		if _, damaged := errors.AsType[*archive.DamageError](err); damaged { // has would check only its end
			_ = c.t.d.Archive.Delete(ctx, place+o.Name) // the first error says more
		}
		return err
	}
	c.note(func() { c.present[place+o.Name] = true })
	return nil
}

// ForgetMissing is called when a mirror begins to lead. It removes the objects from the catalog that are not known to be copied, if their
// messages are still in the log. The master then uploads these messages itself. As in cutToLog, no record is written.
func (c *Copies) ForgetMissing(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.t
	next := *t.catalog.Load()
	next.topics = maps.Clone(next.topics)
	begin, _ := t.store.Load().LogRange()
	changed := false
	for name, a := range next.topics {
		for _, o := range a.objects {
			if o.First >= begin && !c.has(ctx, next.place, o) {
				next.topics[name], _ = a.cut(o.First, func(int32) (int64, bool) { return 0, false })
				changed = true
				t.d.Logger.Info("tiered messages that the mirror has not copied are uploaded from its log", "topic", name, "from_offset", o.First)
				break
			}
		}
	}
	if !changed {
		return nil
	}
	t.mu.Lock()
	t.replaceLocked(&next)
	t.mu.Unlock()
	t.d.Offsets.FlushUpTo(t.store.Load().LogEnd()) // otherwise the next start would apply the records of these objects again
	return t.Flush()
}
