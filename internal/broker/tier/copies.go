// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// Copies keeps the archive of a mirror like that of its source. The catalog comes with the log; the objects keep their names.
type Copies struct {
	t *Tier

	mu      sleep.Mutex
	present map[string]bool // objects of the catalog that the archive has, by their full names
	done    *catalog        // the archive has exactly its objects
}

// ErrNoCopies is returned by Copies.Update if the broker has no archive.
var ErrNoCopies = errors.New("the source has messages in a tiered store: start the mirror with a tieredStoreURL of its own")

// Fetch is Tier.ReadObject at the source. It may return fewer bytes.
type Fetch func(ctx context.Context, name string, at archive.Span) (data []byte, found bool, err error)

// Copies returns the Copies of a broker that does not lead yet.
func (t *Tier) Copies() *Copies { return &Copies{t: t, present: map[string]bool{}} }

// Update copies the objects that the archive lacks, one at a time, and deletes those that have left the catalog since an earlier call.
func (c *Copies) Update(ctx context.Context, fetch Fetch) (failed error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.t.catalog.Load()
	if now == c.done {
		return nil
	}
	expired := maps.Clone(c.present)
	for _, a := range now.topics {
		for _, o := range a.objects {
			if c.t.d.Archive == nil {
				return ErrNoCopies
			}
			delete(expired, now.place+o.Name)
			if err := c.copy(ctx, now.place, o, fetch); err != nil { // an object that is damaged at the source must not hold up the others
				failed = cmp.Or(failed, fmt.Errorf("copy the tiered object %s: %w", o.Name, err))
			}
			if ctx.Err() != nil {
				return cmp.Or(failed, ctx.Err())
			}
		}
	}
	for name := range expired {
		if err := c.t.d.Archive.Delete(ctx, name); err != nil {
			return fmt.Errorf("delete an expired object: %w", err)
		}
		delete(c.present, name)
	}
	if failed == nil {
		c.done = now
	}
	return failed
}

// has reports whether the archive has an object. Another server of the mirror may have copied it.
func (c *Copies) has(ctx context.Context, place string, o *object) bool {
	name := place + o.Name
	if !c.present[name] && c.t.lookFor(ctx, name, o.Size) == nil {
		c.present[name] = true
	}
	return c.present[name]
}

func (c *Copies) copy(ctx context.Context, place string, o *object, fetch Fetch) error {
	if c.has(ctx, place, o) {
		return nil
	}
	if err := c.t.d.Archive.Create(ctx); err != nil {
		return err
	}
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
	c.present[place+o.Name] = true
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
	t.catalog.Store(&next)
	t.mu.Unlock()
	t.d.Log.Save(t.store.Load().LogEnd()) // otherwise the next start would apply the records of these objects again
	return t.Flush()
}
