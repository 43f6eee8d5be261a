// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/vsync"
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

	Logger    *slog.Logger     // nil: nothing is logged
	OnRefusal func(Refusal)    // may be nil; must not block
	Now       func() time.Time // by which keys expire; nil: time.Now
}

// Guard decides about the requests to one process. All methods may be called concurrently.
type Guard struct {
	cfg     Config
	log     *slog.Logger
	cluster atomic.Pointer[[]byte]
	own     signing.Credentials // see ServerUser

	rules    atomic.Pointer[rules]
	holders  sync.Map // Conn to *holder
	brokers  sync.Map // its keys are RetryTopics
	refusals refusals
	refused  atomic.Int64

	mu      vsync.Mutex // held while the rules are replaced; guards their sources
	stored  map[string]User
	inFiles map[string]User // the users of plain
	plain   Plain
}

// NewGuard returns a guard that knows no users yet, except for servers.
func NewGuard(cfg Config) *Guard {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	g := &Guard{
		cfg: cfg, log: cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler)),
		own: signing.Credentials{AccessKey: ServerUser, SecretKey: NewSecret()},
	}
	g.refusals.counts = map[Refusal]*RefusalCount{}
	g.SetUsers(nil)
	g.SetCluster(cfg.Cluster)
	return g
}

// SetCluster replaces Config.Cluster. A mirror learns the name from its source. g may be nil.
func (g *Guard) SetCluster(name string) {
	if g != nil {
		g.cluster.Store(new([]byte(cmp.Or(name, "DefaultCluster"))))
	}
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
func (g *Guard) SetUsers(users []User) { g.update(func() { g.stored = usersByName(users) }) }

// SetPlain is SetUsers for the content of RocketMQ's files.
func (g *Guard) SetPlain(p Plain) {
	g.update(func() { g.inFiles, g.plain = usersByName(p.Users), p })
}

// usersByName keeps the last of several users with the same name, unless that user has no key.
func usersByName(users []User) map[string]User {
	byName := make(map[string]User, len(users))
	for _, u := range users {
		if _, known := byName[u.Name]; !known || len(u.Keys) > 0 {
			byName[u.Name] = u
		}
	}
	return byName
}

// update changes the sources of the rules, and replaces all rules.
func (g *Guard) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	next := new(rules)
	next.trusted, _ = parseAddresses(g.plain.Trusted...) // checked when the files were read
	servers := []string{g.cfg.Inner.AccessKey, g.own.AccessKey}
	g.publishLocked(next, slices.AppendSeq(slices.AppendSeq(servers, maps.Keys(g.inFiles)), maps.Keys(g.stored)))
	g.reviewAll(func(*holder) bool { return true })
}

// changeUsers is SetUsers for some users, by name. The zero User deletes. Other accounts and their connections are not checked again.
func (g *Guard) changeUsers(users map[string]User) {
	g.mu.Lock()
	defer g.mu.Unlock()
	changed := map[string]bool{}
	for name, u := range users {
		if reflect.DeepEqual(u, g.stored[name]) {
			continue
		}
		if g.stored[name], changed[name] = u, true; u.Name == "" {
			delete(g.stored, name)
		}
	}
	if len(changed) > 0 {
		next := *g.rules.Load()
		g.publishLocked(&next, slices.Collect(maps.Keys(changed)))
		g.reviewAll(func(h *holder) bool { return h.mayUse(changed) })
	}
}

// publishLocked prepares the accounts with some names in new rules, and makes checks use these rules.
func (g *Guard) publishLocked(next *rules, names []string) {
	now, prepared := g.cfg.Now(), make(map[string]*account, len(names))
	for _, name := range names {
		a := g.accountLocked(name, now)
		if prepared[name] = a; a == nil {
			continue
		}
		for _, k := range a.Keys {
			if k.Expires.After(now) && (next.expires.IsZero() || k.Expires.Before(next.expires)) {
				next.expires = k.Expires
			}
		}
	}
	next.accounts.replace(prepared)
	g.rules.Store(next)
}

// accountLocked returns the account with a name, or nil. Of two users with the same name, the one in a file is not used.
func (g *Guard) accountLocked(name string, now time.Time) *account {
	u, found := g.stored[name]
	if other, inFile := g.inFiles[name]; inFile && len(u.Keys) == 0 { // the stored user, if any, is for the console, such as admin
		u, found = other, true
	}
	ofServers := name == ServerUser
	for _, server := range []signing.Credentials{g.cfg.Inner, g.own} {
		if server.AccessKey != name || name == "" {
			continue
		}
		keys := []Key{{Secret: server.SecretKey}}
		if u.Role == Admin && !u.Disabled { // the keys of another user with this name must not gain the role
			keys = append(keys, slices.DeleteFunc(slices.Clone(u.Keys), func(k Key) bool { return k.Secret == server.SecretKey })...)
		} else {
			ofServers = true
		}
		u, found = User{Name: name, Role: Admin, Keys: keys}, true
	}
	if !found {
		return nil
	}
	a := newAccount(u, now)
	a.ofServers = ofServers
	return a
}

// Users returns all users that can be authenticated or are disabled, sorted by name, with their secrets.
func (g *Guard) Users() []User {
	var users []User
	for a := range g.rules.Load().accounts.each {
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
		case <-tick.C:
			if expires := g.rules.Load().expires; !expires.IsZero() && !g.cfg.Now().Before(expires) {
				g.update(func() {})
			} else if n%sweepEvery == 0 {
				g.reviewAll(func(*holder) bool { return false })
			}
		}
	}
}
