// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// Live is a Config that can change at run time. It has two snapshots: the one that the process uses, and the one that
// the next start will use. They differ in settings that are read at start only (option restart) and were changed since.
// Snapshots are immutable. T is a struct of plain values; slices in it are replaced, never modified.
type Live[T any] struct {
	running    atomic.Pointer[T]
	configured atomic.Pointer[T]

	mu       vsync.Mutex // one writer at a time; readers do not take it
	plain    T           // is the running snapshot without the effect of override
	override func(*T)    // may be nil
}

// NewLive returns a Live with a copy of v.
func NewLive[T any](v T) *Live[T] {
	l := &Live[T]{plain: v}
	l.running.Store(&v)
	l.configured.Store(&v)
	return l
}

// Load returns the snapshot that the process uses. It costs one atomic read. The caller must not modify it.
func (l *Live[T]) Load() *T { return l.running.Load() }

// Configured returns the settings as they will be after a restart. The caller must not modify them.
func (l *Live[T]) Configured() *T { return l.configured.Load() }

// Set changes one setting. It validates the new snapshot if *T has a method Validate() error. A setting that is read at
// start only changes in Configured alone. known is false if T has no such key; changed is false if the setting already
// had the value. If there is an error, nothing changes. A value that enables a missing safety or
// security feature is an error.
func (l *Live[T]) Set(key, value string) (known, changed bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	configured := *l.configured.Load()
	before, known := Get(&configured, key)
	if k := knownKeys()[key]; k != nil && k.unsupported(value) {
		return known, false, fmt.Errorf("%s=%s is not supported: %s", key, strings.TrimSpace(value), k.note)
	}
	if !known {
		return false, false, nil
	}
	set := func(next *T) error {
		if _, err := Set(next, key, strings.TrimSpace(value)); err != nil {
			return err
		}
		return validate(next)
	}
	if err := set(&configured); err != nil {
		return true, false, err
	}
	if after, _ := Get(&configured, key); after == before {
		return true, false, nil
	}
	if !readAtStart(&configured, key) {
		running := l.plain
		if err := set(&running); err != nil {
			return true, false, err
		}
		l.runWithLocked(running)
	}
	l.configured.Store(&configured)
	return true, true, nil
}

// Override gives a function the last word on the snapshot that the process uses, now and after each change. It replaces an
// earlier function, and does not affect Configured. The function must not call l.
func (l *Live[T]) Override(override func(running *T)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.override = override
	l.runWithLocked(l.plain)
}

// Plain returns the snapshot that the process would use without Override.
func (l *Live[T]) Plain() T {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.plain
}

func (l *Live[T]) runWithLocked(running T) {
	l.plain = running
	if l.override != nil {
		l.override(&running)
	}
	l.running.Store(&running)
}

// Pending reports whether a changed value takes effect only after a restart.
func (l *Live[T]) Pending(key string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	running, known := Get(&l.plain, key)
	configured, _ := Get(l.configured.Load(), key)
	return known && running != configured
}

// Fixed reports whether requests cannot change a setting (option fixed).
func (l *Live[T]) Fixed(key string) bool {
	return anyField(l.running.Load(), key, func(f *Field) bool { return f.Fixed })
}

// readAtStart reports whether a field with this key has the option restart.
func readAtStart(ptr any, key string) bool {
	return anyField(ptr, key, func(f *Field) bool { return f.Restart })
}

func anyField(ptr any, key string, is func(f *Field) bool) bool {
	set, _ := fieldsOf(ptr)
	return slices.ContainsFunc(set.byKey[key], is)
}

func validate(ptr any) error {
	if v, ok := ptr.(interface{ Validate() error }); ok {
		return v.Validate()
	}
	return nil
}

// Update calls change for a copy of each snapshot, validates the copies and replaces the snapshots. If there is an
// error, nothing changes. It is for the owner of the Config; requests use Set.
func (l *Live[T]) Update(change func(next *T) error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	running, configured := l.plain, *l.configured.Load()
	for _, next := range []*T{&running, &configured} {
		if err := change(next); err != nil {
			return err
		}
		if err := validate(next); err != nil {
			return err
		}
	}
	l.runWithLocked(running)
	l.configured.Store(&configured)
	return nil
}
