// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package shared

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/sleep"
)

const (
	sessionTime = 12 * time.Hour   // after the last request
	extendEvery = 10 * time.Minute // limits the writes that the requests of a session cause
	maxSessions = 100              // of a user; as many ended sessions are remembered
)

// session is a login with a password.
type session struct {
	// Password is the time at which the password was set, which identifies it.
	Password time.Time `json:"password"`
	Expires  time.Time `json:"expires"`
	// Ended is true after a logout. The session stays listed, so that a late write of another server cannot revive it.
	Ended bool `json:"ended,omitempty"`
}

// sessionSet holds the sessions of one user by the hashes of their cookies.
type sessionSet map[string]session

// merge adds other to the set, and removes the sessions that have expired or exceed the limit.
func (set sessionSet) merge(other sessionSet, now time.Time) {
	for id, x := range other {
		old := set[id]
		x.Ended = x.Ended || old.Ended
		if old.Expires.After(x.Expires) {
			x.Expires = old.Expires
		}
		set[id] = x
	}
	newestFirst := func(a, b string) int { return cmp.Or(set[b].Expires.Compare(set[a].Expires), cmp.Compare(a, b)) }
	counts := map[bool]int{}
	for _, id := range slices.SortedFunc(maps.Keys(set), newestFirst) {
		x := set[id]
		counts[x.Ended]++
		if counts[x.Ended] > maxSessions || now.After(x.Expires) {
			delete(set, id)
		}
	}
}

// Sessions holds the logins of local users. Only hashes of the cookies are stored, so a reader of the metadata cannot
// use a session. It is safe for concurrent use.
type Sessions struct {
	store *Store

	mu      sync.Mutex
	unsaved map[string]sessionSet // by user
}

// NewSessions returns the sessions in a store. The caller must call Run.
func NewSessions(store *Store) *Sessions {
	return &Sessions{store: store, unsaved: map[string]sessionSet{}}
}

// parseCookie returns the user that a cookie names, and the key in that user's sessionSet.
func parseCookie(cookie string) (user, id string) {
	_, user, _ = strings.Cut(cookie, ".")
	sum := sha256.Sum256([]byte(cookie))
	return user, hex.EncodeToString(sum[:16])
}

// Start returns the cookie of a new session. password is the time at which the user's password was set. After an
// error, the cookie is valid at this server, and at the others as soon as it can be stored.
func (s *Sessions) Start(ctx context.Context, user string, password time.Time) (cookie string, err error) {
	cookie = rand.Text() + "." + user
	s.put(cookie, session{Password: password})
	return cookie, s.save(ctx, user)
}

// Use returns the arguments of Start for a valid session, and extends the session. It waits only if this server does
// not know the cookie.
func (s *Sessions) Use(ctx context.Context, cookie string) (user string, password time.Time, ok bool) {
	user, _ = parseCookie(cookie)
	x, found := s.find(cookie)
	if !found && user != "" {
		s.store.CatchUp(ctx)
		x, found = s.find(cookie)
	}
	if !found || x.Ended {
		return "", time.Time{}, false
	}
	if x.Expires.Sub(s.store.metadata.Now()) < sessionTime {
		s.put(cookie, x)
	}
	return user, x.Password, true
}

// Valid reports whether a session is valid. It neither blocks nor extends the session.
func (s *Sessions) Valid(cookie string) bool {
	x, found := s.find(cookie)
	return found && !x.Ended
}

// End ends a session. After an error, other servers may accept the session until its end can be stored.
func (s *Sessions) End(ctx context.Context, cookie string) error {
	user, _, ok := s.Use(ctx, cookie)
	if !ok {
		return nil
	}
	s.put(cookie, session{Ended: true})
	return s.save(ctx, user)
}

// EndAll ends the sessions of a user. Run stores that for the other servers.
func (s *Sessions) EndAll(user string) {
	set, _ := s.storedWith(user, s.unsavedOf(user))
	maps.DeleteFunc(set, func(_ string, x session) bool { return x.Ended })
	for id, x := range set {
		x.Ended = true
		set[id] = x
	}
	if len(set) > 0 {
		s.putAll(user, set)
	}
}

// Run stores extensions, and repeats failed writes, until ctx ends.
func (s *Sessions) Run(ctx context.Context) {
	for sleep.Beat(ctx, time.Second) {
		s.mu.Lock()
		users := slices.Sorted(maps.Keys(s.unsaved))
		s.mu.Unlock()
		for _, user := range users {
			_ = s.save(ctx, user) // The next round tries again.
		}
	}
}

func (s *Sessions) find(cookie string) (session, bool) {
	user, id := parseCookie(cookie)
	set, _ := s.storedWith(user, s.unsavedOf(user))
	x, found := set[id]
	return x, found
}

// put notes the new state of a session at this server, with a full lifetime.
func (s *Sessions) put(cookie string, x session) {
	user, id := parseCookie(cookie)
	x.Expires = s.store.metadata.Now().Add(sessionTime + extendEvery)
	s.putAll(user, sessionSet{id: x})
}

func (s *Sessions) putAll(user string, changes sessionSet) {
	now := s.store.metadata.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unsaved[user] == nil {
		s.unsaved[user] = sessionSet{}
	}
	s.unsaved[user].merge(changes, now)
}

func (s *Sessions) unsavedOf(user string) sessionSet {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.unsaved[user])
}

// storedWith returns the stored sessions of a user merged with changes, and the revision of their entry.
func (s *Sessions) storedWith(user string, changes sessionSet) (set sessionSet, revision int64) {
	e, found := s.store.metadata.Get(metadata.Sessions, user)
	if !found || e.Decode(&set) != nil || set == nil {
		set = sessionSet{}
	}
	set.merge(changes, s.store.metadata.Now())
	return set, e.Revision
}

func (s *Sessions) save(ctx context.Context, user string) error {
	changes := s.unsavedOf(user)
	err := s.store.update(ctx, func() (metadata.Op, int64, error) {
		set, revision := s.storedWith(user, changes)
		return metadata.Put(metadata.Sessions, user, set), revision, nil
	})
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.unsaved[user], func(id string, x session) bool { return changes[id] == x })
	if len(s.unsaved[user]) == 0 {
		delete(s.unsaved, user)
	}
	return nil
}
