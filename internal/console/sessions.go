// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/console/shared"
)

const (
	sessionCookie = "goddard_session"
	keyTime       = 12 * time.Hour // for which a secret key stays verified after its last request
	basicTime     = 5 * time.Minute
	maxHeaders    = 100 // of a user
	logIn         = "log in"

	// These texts appear on the login page.
	unknownSession = "Your session has ended, or this server does not know it. " +
		"If this happens right after a login, open one server directly, without the load balancer."
	unsavedLogout = "This browser is logged out. Other servers accept the session until the cluster can store the logout."
)

// verifiedHeader is an Authorization header that was found correct.
type verifiedHeader struct {
	user    string
	changed time.Time // user.Changed at the time of the login
	expires time.Time
}

// verifiedHeaders holds verified headers by the hash of their secret, because checking a password is slow.
type verifiedHeaders struct {
	mu     sync.Mutex // guards the following fields
	byKey  map[[sha256.Size]byte]verifiedHeader
	checks map[[sha256.Size]byte]chan struct{} // see check; closed at the end

	salt string
}

func newVerifiedHeaders() *verifiedHeaders {
	return &verifiedHeaders{
		byKey:  map[[sha256.Size]byte]verifiedHeader{},
		checks: map[[sha256.Size]byte]chan struct{}{},
		salt:   rand.Text(),
	}
}

// add adds a header. A user with too many loses the one that expires first.
func (s *verifiedHeaders) add(secret string, u user, d time.Duration) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	var oldest [sha256.Size]byte
	own := 0
	for key, x := range s.byKey {
		if now.After(x.expires) {
			delete(s.byKey, key)
		} else if x.user == u.Name {
			if own++; own == 1 || x.expires.Before(s.byKey[oldest].expires) {
				oldest = key
			}
		}
	}
	if own >= maxHeaders {
		delete(s.byKey, oldest)
	}
	s.byKey[s.key(secret)] = verifiedHeader{user: u.Name, changed: u.Changed, expires: now.Add(d)}
}

func (s *verifiedHeaders) key(secret string) [sha256.Size]byte {
	return sha256.Sum256([]byte(s.salt + secret))
}

// find returns a header that has not expired. If extend is true, it then lasts for keyTime.
func (s *verifiedHeaders) find(secret string, extend bool) (verifiedHeader, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key, now := s.key(secret), time.Now()
	x, found := s.byKey[key]
	if !found || now.After(x.expires) {
		delete(s.byKey, key)
		return verifiedHeader{}, false
	}
	if extend {
		x.expires = now.Add(keyTime)
		s.byKey[key] = x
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
func (c *Console) userOf(r *http.Request) (u user, ok bool, retry time.Duration) {
	name, password, basic := r.BasicAuth()
	if !basic {
		u, ok = c.cookieUser(r)
		return u, ok, 0
	}
	secret := name + "\x00" + password
	x, ok := c.verified.find(secret, false)
	if !ok {
		defer c.verified.check(secret)()
		x, ok = c.verified.find(secret, false) // another request may have checked it
	}
	if !ok {
		if u, ok, retry = c.login(r, name, password); ok {
			c.verified.add(secret, u, basicTime)
		}
		return u, ok, retry
	}
	u, ok = c.users.find(x.user, x.changed)
	return u, ok, 0
}

// cookieUser returns the user of a request's session.
func (c *Console) cookieUser(r *http.Request) (user, bool) {
	cookie := sessionOf(r)
	if cookie == "" {
		return user{}, false
	}
	c.shared.Refresh(r.Context()) // The session may just have ended at another server.
	if u, ok := c.signOn.sessionUser(r); ok {
		return u, true
	}
	name, changed, ok := c.sessions.Use(r.Context(), cookie)
	if !ok {
		return user{}, false
	}
	return c.users.find(name, changed)
}

// startSession returns the cookie for a user who has logged in.
func (c *Console) startSession(ctx context.Context, u user) string {
	c.watcher.prepareSharing(ctx)
	cookie, err := c.sessions.Start(ctx, u.Name, u.Changed)
	if err != nil && !errors.Is(err, shared.ErrNotYet) {
		c.log.Warn("a login to the console does not work at other servers yet, retrying", "user", u.Name, "err", err)
	}
	return cookie
}

// stillLoggedIn reports whether the login of a long-running request is still valid.
func (c *call) stillLoggedIn() bool {
	if c.user.SingleSignOn() {
		return c.signOn.Valid(*c.user.person)
	}
	_, found := c.users.find(c.user.Name, c.user.Changed)
	if found && c.session != "" {
		found = c.sessions.Valid(c.session)
	}
	return found
}

// setSessionCookie gives the browser its session. If secure is true, the browser sends the cookie only with TLS.
func setSessionCookie(w http.ResponseWriter, r *http.Request, value string, secure bool) {
	http.SetCookie(w, &http.Cookie{
		Name:     sessionCookie,
		Value:    value,
		Path:     prefixOf(r) + "/",
		HttpOnly: true,
		SameSite: http.SameSiteLaxMode,
		Secure:   secure,
	})
}

// sessionOf returns the secret of the session of a request, "" if it has a user name and password.
func sessionOf(r *http.Request) string {
	if _, _, basic := r.BasicAuth(); basic {
		return ""
	}
	if cookie, err := r.Cookie(sessionCookie); err == nil {
		return cookie.Value
	}
	return ""
}

// login checks a password. Attempts are in the audit log.
func (c *Console) login(r *http.Request, name, password string) (u user, ok bool, retry time.Duration) {
	addr := clientOf(r)
	if retry = c.guard.wait(addr, name); retry > 0 {
		return u, false, retry
	}
	u, ok = c.users.verify(name, password)
	entry := auditEntry{Time: c.cfg.Now(), User: loggedName(name), Address: addr.String(), Action: logIn}
	if ok {
		c.guard.succeeded(addr, name)
	} else {
		entry.Error = "wrong name or password"
	}
	c.record(entry)
	return u, ok, 0
}

// clientOf returns the address of the client, for IPv6 its network of 64 bits.
func clientOf(r *http.Request) netip.Addr {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	addr, _ := netip.ParseAddr(host)
	if addr = addr.Unmap(); addr.Is6() {
		if network, err := addr.WithZone("").Prefix(64); err == nil {
			return network.Addr()
		}
	}
	return addr
}

// guard limits how often an address may try passwords: after six failures it has to wait, each time twice as long. A success
// clears only the failures with the same name, so that a user cannot guess the passwords of others.
type guard struct {
	mu    sync.Mutex // guards tries
	tries map[netip.Addr]*attempts
}

type attempts struct {
	failed map[string]int // by name
	began  time.Time      // the first attempt
	next   time.Time      // the earliest time of the next attempt
}

const (
	freeTries   = 5
	longestWait = 5 * time.Minute
	failureTime = time.Hour // after which the failures of an address are forgotten
	maxGuarded  = 100_000
)

func newGuard() *guard { return &guard{tries: map[netip.Addr]*attempts{}} }

// wait returns how long an address has to wait. An attempt that is allowed counts as failed until succeeded is called, so that
// concurrent attempts are limited, too.
func (g *guard) wait(addr netip.Addr, name string) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	t := g.tries[addr]
	if t != nil && now.Before(t.next) {
		return t.next.Sub(now)
	}
	if len(g.tries) >= maxGuarded {
		maps.DeleteFunc(g.tries, func(_ netip.Addr, t *attempts) bool { return now.Sub(t.next) > longestWait })
	}
	if t == nil || now.Sub(t.began) > failureTime {
		t = &attempts{failed: map[string]int{}, began: now}
		g.tries[addr] = t
	}
	t.failed[loggedName(name)]++
	failed := 0
	for _, n := range t.failed {
		failed += n
	}
	t.next = now
	if failed > freeTries {
		t.next = now.Add(min(time.Second<<min(failed-freeTries, 10), longestWait))
	}
	return 0
}

// succeeded clears the failures of an address with a name.
func (g *guard) succeeded(addr netip.Addr, name string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t := g.tries[addr]; t != nil {
		delete(t.failed, loggedName(name))
		t.next = time.Now()
	}
}

// loggedName returns a name from a login, "?" if it cannot be the name of a user: it may be a password.
func loggedName(name string) string {
	if !userName.MatchString(name) {
		return "?"
	}
	return name
}
