// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config is the configuration of a Guard.
type Config struct {
	Cluster string // its name in resources
	// LogOnly serves the requests that would be refused, and reports them.
	LogOnly bool
	// NoAuthorization gives every authenticated user all rights, except those of servers and administrators.
	NoAuthorization bool
	// Anonymous lists the requests that need no user, and Unchecked those that need a user but no right: codes, or names of gRPC methods.
	Anonymous, Unchecked []string
	// Inner are the keys with which servers sign their requests to each other. They have the role admin. Zero: none.
	Inner signing.Credentials
	// Keyed is set if all connections between servers have the cluster key.
	Keyed bool

	Logger    *slog.Logger  // nil: nothing is logged
	OnRefusal func(Refusal) // may be nil; must not block
}

// Guard decides about the requests to one process. All methods may be called concurrently.
type Guard struct {
	cfg     Config
	log     *slog.Logger
	cluster []byte
	own     signing.Credentials // see ServerUser

	rules    atomic.Pointer[rules]
	holders  sync.Map // Conn to *holder
	brokers  sync.Map // its keys are RetryTopics
	refusals refusals
	refused  atomic.Int64

	mu     sync.Mutex // held while the rules are replaced; guards their sources
	stored []User
	plain  Plain
}

// NewGuard returns a guard that knows no users yet, except for servers.
func NewGuard(cfg Config) *Guard {
	g := &Guard{
		cfg: cfg, log: cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler)), cluster: []byte(cmp.Or(cfg.Cluster, "DefaultCluster")),
		own: signing.Credentials{AccessKey: ServerUser, SecretKey: NewSecret()},
	}
	g.refusals.counts = map[Refusal]*RefusalCount{}
	g.update(func() {})
	return g
}

// LogOnly reports whether refused requests are served.
func (g *Guard) LogOnly() bool { return g.cfg.LogOnly }

// Mode returns the value for protocol.AccessControlKey. g may be nil.
func (g *Guard) Mode() string {
	switch {
	case g == nil:
		return protocol.AccessOff
	case g.cfg.LogOnly:
		return protocol.AccessLogOnly
	}
	return protocol.AccessOn
}

// Credentials returns the keys with which this process signs its own requests. Without Config.Inner, only this process accepts them.
// With the cluster key it needs none. g may be nil.
func (g *Guard) Credentials() signing.Credentials {
	switch {
	case g == nil:
		return signing.Credentials{}
	case g.cfg.Keyed:
		return g.cfg.Inner
	}
	return cmp.Or(g.cfg.Inner, g.own)
}

// Exempt returns what the settings waive for a request: authentication, or only rights.
func (g *Guard) Exempt(request string) (anonymous, unchecked bool) {
	unchecked = slices.Contains(g.cfg.Unchecked, request)
	return slices.Contains(g.cfg.Anonymous, request) && (unchecked || g.cfg.NoAuthorization), unchecked
}

// ExemptCode is Exempt for a request code.
func (g *Guard) ExemptCode(code int32) (anonymous, unchecked bool) {
	return g.Exempt(strconv.Itoa(int(code)))
}

// SetUsers replaces the users that are not from files. When it returns, connections that have lost a right are closed.
func (g *Guard) SetUsers(users []User) { g.update(func() { g.stored = users }) }

// SetPlain is SetUsers for the content of RocketMQ's files.
func (g *Guard) SetPlain(p Plain) { g.update(func() { g.plain = p }) }

// update changes the sources of the rules, and replaces the rules. Of two users with the same name, the one in a file is not used.
func (g *Guard) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	users := map[string]User{}
	for _, u := range slices.Concat(g.plain.Users, g.stored) {
		if old, inFile := users[u.Name]; inFile && len(u.Keys) == 0 { // a user of the console, such as admin
			u = old
		}
		users[u.Name] = u
	}
	ofServers := map[string]bool{}
	for _, server := range []signing.Credentials{g.cfg.Inner, g.own} {
		if u := users[server.AccessKey]; server.AccessKey != "" {
			keys := []Key{{Secret: server.SecretKey}}
			if u.Role == Admin && !u.Disabled { // the keys of another user with this name must not gain the role
				keys = append(keys, slices.DeleteFunc(slices.Clone(u.Keys), func(k Key) bool { return k.Secret == server.SecretKey })...)
			} else {
				ofServers[server.AccessKey] = true
			}
			users[server.AccessKey] = User{Name: server.AccessKey, Role: Admin, Keys: keys}
		}
	}
	now := time.Now()
	next := &rules{accounts: make(map[string]*account, len(users))}
	next.trusted, _ = parseAddresses(g.plain.Trusted...) // checked when the files were read
	for name, u := range users {
		next.accounts[name] = newAccount(u, now)
		next.accounts[name].ofServers = ofServers[name] || name == ServerUser
		for _, k := range u.Keys {
			if k.Expires.After(now) && (next.expires.IsZero() || k.Expires.Before(next.expires)) {
				next.expires = k.Expires
			}
		}
	}
	g.rules.Store(next)
	g.reviewAll(true)
}

// Users returns all users that can be authenticated or are disabled, sorted by name, with their secrets.
func (g *Guard) Users() []User {
	var users []User
	for a := range maps.Values(g.rules.Load().accounts) {
		if a.Name != ServerUser {
			users = append(users, a.User)
		}
	}
	slices.SortFunc(users, func(a, b User) int { return strings.Compare(a.Name, b.Name) })
	return users
}

// sweepEvery is the number of seconds after which closed connections are forgotten.
const sweepEvery = 5

// Run ends keys that expire, and forgets closed connections, until ctx ends.
func (g *Guard) Run(ctx context.Context) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return nil
		case now := <-tick.C:
			if expires := g.rules.Load().expires; !expires.IsZero() && !now.Before(expires) {
				g.update(func() {})
			} else if n%sweepEvery == 0 {
				g.reviewAll(false)
			}
		}
	}
}
