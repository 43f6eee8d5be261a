// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

// logoutKind is the kind of the metadata entries that hold the time of a person's last logout. There is one entry for
// each person, not for each session, so that nobody can fill the metadata by logging out again and again.
const logoutKind metadata.Kind = "logout"

// storeTimeout limits how long a logout waits for the controllers.
const storeTimeout = 5 * time.Second

// logouts records when each person has last logged out.
type logouts struct {
	store *metadata.Store

	mu sync.Mutex
	// local holds the logouts at this process, by subject. They apply even if they could not be stored.
	local map[string]time.Time
}

func newLogouts(d Deps) *logouts {
	return &logouts{store: d.Metadata, local: map[string]time.Time{}}
}

// logoutKey returns the key of a person's entry. The key is a hash, because a subject may be an email address.
func logoutKey(subject string) string {
	sum := sha256.Sum256([]byte(subject))
	return hex.EncodeToString(sum[:16])
}

// last returns the time of a person's last logout, or the zero time.
func (l *logouts) last(subject string) time.Time {
	var stored time.Time
	if e, found := l.store.Get(logoutKind, logoutKey(subject)); found {
		_ = e.Decode(&stored) // only add writes these entries
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return later(stored, l.local[subject])
}

// add records a logout. It blocks until the logout is durable, for at most storeTimeout.
func (l *logouts) add(ctx context.Context, subject string, at time.Time) error {
	l.mu.Lock()
	l.local[subject] = later(at, l.local[subject])
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	_, err := l.store.Change(ctx, metadata.Put(logoutKind, logoutKey(subject), l.last(subject)))
	return err
}
