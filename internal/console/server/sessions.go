// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package server

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"net/http"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/view"
)

const (
	KeyTime    = 12 * time.Hour // for which a secret key stays verified after its last request
	BasicTime  = 5 * time.Minute
	MaxHeaders = 100 // of a user

	// These texts appear on the login page.
	UnknownSession = "Your session has ended, or this server does not know it. " +
		"If this happens right after a login, open one server directly, without the load balancer."
	LockedOut     = "This user is locked out. Ask an administrator."
	UnsavedLogout = "This browser is logged out. Other servers accept the session until the cluster can store the logout."
)

// verifiedHeader is an Authorization header that was found correct.
type verifiedHeader struct {
	user    string
	changed time.Time // User.Changed at the time of the login
	expires time.Time
}

// verifiedHeaders holds verified headers by the hash of their secret, because checking a password is slow.
type verifiedHeaders struct {
	mu     sync.Mutex // guards the following fields
	ByKey  map[[sha256.Size]byte]verifiedHeader
	checks map[[sha256.Size]byte]chan struct{} // see check; closed at the end

	salt string
}

func NewVerifiedHeaders() *verifiedHeaders {
	return &verifiedHeaders{
		ByKey:  map[[sha256.Size]byte]verifiedHeader{},
		checks: map[[sha256.Size]byte]chan struct{}{},
		salt:   rand.Text(),
	}
}

// Add adds a header. A user with too many loses the one that expires first.
func (s *verifiedHeaders) Add(secret string, u account.User, d time.Duration) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	var oldest [sha256.Size]byte
	own := 0
	for key, x := range s.ByKey {
		if now.After(x.expires) {
			delete(s.ByKey, key)
		} else if x.user == u.Name {
			if own++; own == 1 || x.expires.Before(s.ByKey[oldest].expires) {
				oldest = key
			}
		}
	}
	if own >= MaxHeaders {
		delete(s.ByKey, oldest)
	}
	s.ByKey[s.key(secret)] = verifiedHeader{user: u.Name, changed: u.Changed, expires: now.Add(d)}
}

func (s *verifiedHeaders) key(secret string) [sha256.Size]byte {
	return sha256.Sum256([]byte(s.salt + secret))
}

// Find returns a header that has not expired. If extend is true, it then lasts for KeyTime.
func (s *verifiedHeaders) Find(secret string, extend bool) (verifiedHeader, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key, now := s.key(secret), time.Now()
	x, found := s.ByKey[key]
	if !found || now.After(x.expires) {
		delete(s.ByKey, key)
		return verifiedHeader{}, false
	}
	if extend {
		x.expires = now.Add(KeyTime)
		s.ByKey[key] = x
	}
	return x, true
}

// check waits until no other request checks the same secret, and returns the function that ends this check. Otherwise, the first
// requests of a program that sends many at the same time would count as guesses.
func (s *verifiedHeaders) check(secret string) (end func()) {
	key, ended := s.key(secret), make(chan struct{})
	for {
		s.mu.Lock()
		other := s.checks[key]
		if other == nil {
			s.checks[key] = ended
		}
		s.mu.Unlock()
		if other == nil {
			break
		}
		<-other
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.checks, key)
		close(ended)
	}
}

// userOf returns the user of a request: that of its session, or of its Authorization header. retry is the time after which the
// address may try a password again, if it has tried too many.
func (s *Server) userOf(r *http.Request) (u account.User, ok bool, retry time.Duration) {
	name, password, basic := r.BasicAuth()
	if !basic {
		u, ok = s.cookieUser(r)
		return u, ok, 0
	}
	secret := name + "\x00" + password
	x, ok := s.verified.Find(secret, false)
	if !ok {
		defer s.verified.check(secret)()
		x, ok = s.verified.Find(secret, false) // another request may have checked it
	}
	if !ok {
		if u, ok, retry = s.login(r, name, password); ok {
			s.verified.Add(secret, u, BasicTime)
		}
		return u, ok, retry
	}
	u, ok = s.Users.Find(x.user, x.changed)
	return u, ok, 0
}

// cookieUser returns the user of a request's session.
func (s *Server) cookieUser(r *http.Request) (account.User, bool) {
	cookie := api.SessionOf(r)
	if cookie == "" {
		return account.User{}, false
	}
	s.Shared.Refresh(r.Context()) // The session may just have ended at another server.
	if u, ok := s.signOn.sessionUser(r); ok {
		return u, true
	}
	name, changed, ok := s.Sessions.Use(r.Context(), cookie)
	if !ok {
		return account.User{}, false
	}
	return s.Users.Find(name, changed)
}

// startSession returns the cookie for a user who has logged in.
func (s *Server) startSession(ctx context.Context, u account.User) string {
	cookie, err := s.Sessions.Start(ctx, u.Name, u.Changed)
	if err != nil {
		s.Log.Warn("a login to the console does not work at other servers yet, retrying", "user", u.Name, "err", err)
	}
	return cookie
}

// setSessionCookie gives the browser its session. If secure is true, the browser sends the cookie only with TLS.
func setSessionCookie(w http.ResponseWriter, r *http.Request, value string, secure bool) {
	http.SetCookie(w, &http.Cookie{
		Name:     api.SessionCookie,
		Value:    value,
		Path:     view.PrefixOf(r) + "/",
		HttpOnly: true,
		SameSite: http.SameSiteLaxMode,
		Secure:   secure,
	})
}

// login checks a password. Attempts are in the audit log.
func (s *Server) login(r *http.Request, name, password string) (u account.User, ok bool, retry time.Duration) {
	addr := api.ClientOf(r)
	if retry = s.Guard.Wait(addr, name); retry > 0 {
		return u, false, retry
	}
	u, ok = s.Users.Verify(name, password)
	entry := api.AuditEntry{Time: s.Now(), User: account.LoggedName(name), Address: addr.String(), Action: api.LogIn}
	switch {
	case ok:
		s.Guard.Succeeded(addr, name)
	case u.Disabled:
		entry.Error = "the user is locked out"
	default:
		entry.Error = "wrong name or password"
	}
	s.Record(entry)
	return u, ok, 0
}
