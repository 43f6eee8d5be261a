// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// Backups and prunings announce themselves with objects, because not all S3 services have conditional writes:
//
//	locks/KIND-EXPIRY-OWNER-HASH
//
// Each writes its own lock first and lists the others then, so at least one of two sees the other. A pruning that sees a backup
// deletes no objects. The lock of a pruning lists what it may delete, and a backup that needs any of this waits before its last check.
// EXPIRY is in Unix seconds. The clocks of the machines may differ by a minute.
const (
	locksDir   = "locks/"
	createLock = "create"
	pruneLock  = "prune"

	lockLife    = 4 * time.Minute
	lockTrust   = 2 * time.Minute // after the last renewal, the owner relies on its lock for this long
	lockRenewal = 30 * time.Second
	unlockTime  = 2 * time.Second
)

// lock is renewed until release is called.
type lock struct {
	archive     *archive.Archive
	kind, owner string
	content     archive.Builder
	release     func()

	name, previous string       // of its objects. With only one, a listing during a renewal could miss the lock
	written        atomic.Int64 // when, in Unix seconds: the wall clock also advances while the machine is suspended
	lapsed         atomic.Bool
}

func acquire(ctx context.Context, a *archive.Archive, kind string, deletes ...archive.Ref) (*lock, error) {
	l := &lock{archive: a, kind: kind, owner: rand.Text()}
	l.content.Reset(archive.Lock)
	for _, ref := range deletes {
		l.content.Add([]byte(ref.Name))
	}
	l.written.Store(a.Now().Unix())
	if err := l.renew(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for sleep.For(ctx, lockRenewal); ctx.Err() == nil; sleep.For(ctx, lockRenewal) {
			_ = l.renew(ctx) // held reports lasting failures
		}
	})
	l.release = func() {
		cancel()
		renewing.Wait()
		l.remove(ctx, l.previous)
		l.remove(ctx, l.name)
	}
	return l, nil
}

func (l *lock) renew(ctx context.Context) error {
	now := l.archive.Now()
	ref, err := l.archive.Put(ctx, fmt.Sprintf("%s%s-%d-%s-", locksDir, l.kind, now.Add(lockLife).Unix(), l.owner), &l.content)
	if err != nil {
		if ctx.Err() != nil {
			l.remove(ctx, ref.Name)
		}
		return err
	}
	l.lapsed.Store(!l.held())
	l.written.Store(now.Unix())
	l.remove(ctx, l.previous)
	l.previous, l.name = l.name, ref.Name
	return nil
}

// remove deletes an object of the lock, also if ctx has ended. If that fails, the object expires.
func (l *lock) remove(ctx context.Context, name string) {
	if name == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockTime)
	defer cancel()
	_ = l.archive.Delete(ctx, name)
}

// held reports whether the lock has been in force without a gap.
func (l *lock) held() bool {
	return l.archive.Now().Sub(time.Unix(l.written.Load(), 0)) < lockTrust && !l.lapsed.Load()
}

// liveLocks returns the locks of a kind that have not expired, and deletes the others.
func liveLocks(ctx context.Context, a *archive.Archive, kind string) (live []archive.Ref, err error) {
	err = a.List(ctx, locksDir, func(ref archive.Ref) {
		var expiry int64
		if _, err := fmt.Sscanf(ref.Name, locksDir+kind+"-%d-", &expiry); err != nil {
			return
		}
		if a.Now().Unix() < expiry {
			live = append(live, ref)
		} else {
			_ = a.Delete(ctx, ref.Name) // it has no effect any more
		}
	})
	return live, err
}

// awaitPrunings waits until no running pruning may delete an object of a backup. So a killed pruning delays hardly any backup.
func awaitPrunings(ctx context.Context, a *archive.Archive, m *Manifest, notice func(string)) error {
	needed := map[string]bool{}
	for _, o := range m.objects() {
		needed[o.Name] = true
	}
	mayDelete := func(lock archive.Ref) bool {
		names, err := a.Read(ctx, lock, archive.Lock)
		return err != nil || slices.ContainsFunc(names, func(name []byte) bool { return needed[string(name)] })
	}
	for first := true; ; first = false {
		prunings, err := liveLocks(ctx, a, pruneLock)
		i := slices.IndexFunc(prunings, mayDelete)
		if err = cmp.Or(err, ctx.Err()); err != nil || i < 0 {
			return err
		}
		if first {
			notice(fmt.Sprintf("waiting while old backups are deleted; if that was interrupted, %s expires within %s", prunings[i].Name, lockLife))
		}
		sleep.For(ctx, time.Second)
	}
}

var errLockLapsed = errors.New("the lock in the archive could not be renewed in time")
