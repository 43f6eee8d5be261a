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
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config is the configuration of a Guard.
type Config struct {
	Cluster string // the name of the cluster, as the entries of users refer to it
	// LogOnly makes the guard report the requests that it would refuse, but allow them.
	LogOnly bool
	// NoAuthorization gives every authenticated user all rights, except those of servers and administrators.
	NoAuthorization bool
	// Anonymous lists the requests that need no user. Unchecked lists the requests that need a user, but no right.
	// Each element is a request code or the name of a gRPC method.
	Anonymous, Unchecked []string
	// Inner holds the keys with which the servers sign their requests to each other. These keys have the role
	// admin. The zero value means that there are no such keys.
	Inner signing.Credentials
	// Keyed is true if all connections between servers are authenticated with the cluster key.
	Keyed bool

	Activity  *activity.Log    // if nil, nothing is recorded
	Logger    *slog.Logger     // if nil, nothing is logged
	OnRefusal func(Refusal)    // called for each refusal; may be nil, and must not block
	Now       func() time.Time // the clock by which keys expire; if nil, time.Now
}

// Guard authenticates and authorizes the requests to one process. All methods may be called concurrently.
type Guard struct {
	cfg     Config
	log     *slog.Logger
	cluster vsync.Pointer[[]byte]
	own     signing.Credentials // the random keys of the user ServerUser

	rules    vsync.Pointer[rules]
	holders  vsync.Map // maps each Conn with lasting requests to its *holder
	brokers  vsync.Map // the set of the RetryTopics of this process's brokers
	refusals refusals
	members  members
	refused  atomic.Int64
	loading  atomic.Bool // see SetLoading

	// mu is held while the rules are replaced. It guards the fields below, from which the rules are built.
	mu      vsync.Mutex
	stored  map[string]User
	inFiles map[string]User // the users from RocketMQ's files, taken from plain
	plain   Plain
}

// NewGuard returns a guard whose only users are those with which servers sign their requests.
func NewGuard(cfg Config) *Guard {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	g := &Guard{
		cfg: cfg,
		log: cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler)),
		own: signing.Credentials{AccessKey: ServerUser, SecretKey: NewSecret()},
	}
	g.refusals.counts = map[Refusal]*RefusalCount{}
	g.SetUsers(nil)
	g.SetCluster(cfg.Cluster)
	return g
}

// SetCluster replaces the cluster name that was set in Config.Cluster. A mirror needs this, because it learns the
// name from its source cluster. g may be nil.
func (g *Guard) SetCluster(name string) {
	if g != nil {
		g.cluster.Store(new([]byte(cmp.Or(name, "DefaultCluster"))))
	}
}

// LogOnly reports whether the guard only reports the requests that it would refuse, and allows them.
func (g *Guard) LogOnly() bool { return g.cfg.LogOnly }

// Mode returns whether access control is off, log-only or on, as a value for protocol.AccessControlKey. g may be
// nil.
func (g *Guard) Mode() string {
	switch {
	case g == nil:
		return protocol.AccessOff
	case g.cfg.LogOnly:
		return protocol.AccessLogOnly
	}
	return protocol.AccessOn
}

// Credentials returns the keys with which this process signs its own requests. These are Config.Inner, if that is
// set. Otherwise they are empty if the servers use the cluster key, and else random keys that only this process
// accepts. g may be nil.
func (g *Guard) Credentials() signing.Credentials {
	switch {
	case g == nil:
		return signing.Credentials{}
	case g.cfg.Keyed:
		return g.cfg.Inner
	}
	return cmp.Or(g.cfg.Inner, g.own)
}

// Exempt reports which checks the settings skip for a request. anonymous is true if the request needs no user.
// unchecked is true if it needs no right.
func (g *Guard) Exempt(request string) (anonymous, unchecked bool) {
	unchecked = slices.Contains(g.cfg.Unchecked, request)
	return slices.Contains(g.cfg.Anonymous, request) && (unchecked || g.cfg.NoAuthorization), unchecked
}

// ExemptCode is like Exempt, but takes a request code.
func (g *Guard) ExemptCode(code int32) (anonymous, unchecked bool) {
	return g.Exempt(strconv.Itoa(int(code)))
}

// SetUsers replaces all users except those from RocketMQ's files. Before it returns, it closes the connections that
// have lost a right that they use.
func (g *Guard) SetUsers(users []User) { g.update(func() { g.stored = usersByName(users) }) }

// SetPlain is like SetUsers, but replaces the users and settings that come from RocketMQ's plain ACL files.
func (g *Guard) SetPlain(p Plain) {
	g.update(func() {
		g.inFiles = usersByName(p.Users)
		g.plain = p
	})
}

// usersByName returns the users in a map by name. If several users have the same name, a later user replaces an
// earlier user, unless the later user has no key.
func usersByName(users []User) map[string]User {
	byName := make(map[string]User, len(users))
	for _, u := range users {
		if _, known := byName[u.Name]; !known || len(u.Keys) > 0 {
			byName[u.Name] = u
		}
	}
	return byName
}

// update calls change, which modifies the stored users or the file contents, and then rebuilds all rules. It checks
// all connections with lasting requests again.
func (g *Guard) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	next := new(rules)
	// The addresses were already checked when the files were read.
	next.trusted, _ = parseAddresses(g.plain.Trusted...)
	names := []string{g.cfg.Inner.AccessKey, g.own.AccessKey}
	names = slices.AppendSeq(names, maps.Keys(g.inFiles))
	names = slices.AppendSeq(names, maps.Keys(g.stored))
	g.publishLocked(next, names)
	g.reviewAll(func(*holder) bool { return true })
}

// changeUsers is like SetUsers, but replaces only the users with the given names. A zero User deletes the user with
// that name. The connections of other users are not checked again.
func (g *Guard) changeUsers(users map[string]User) {
	g.mu.Lock()
	defer g.mu.Unlock()
	changed := map[string]bool{}
	for name, u := range users {
		if reflect.DeepEqual(u, g.stored[name]) {
			continue
		}
		g.stored[name] = u
		changed[name] = true
		if u.Name == "" {
			delete(g.stored, name)
		}
	}
	if len(changed) > 0 {
		next := *g.rules.Load()
		g.publishLocked(&next, slices.Collect(maps.Keys(changed)))
		g.reviewAll(func(h *holder) bool { return h.mayUse(changed) })
	}
}

// publishLocked rebuilds the accounts with the given names in next, and then makes next the current rules.
func (g *Guard) publishLocked(next *rules, names []string) {
	now := g.cfg.Now()
	prepared := make(map[string]*account, len(names))
	for _, name := range names {
		a := g.accountLocked(name, now)
		prepared[name] = a
		if a == nil {
			continue
		}
		a.recordIn(g.cfg.Activity)
		for _, k := range a.Keys {
			if k.Expires.After(now) && (next.expires.IsZero() || k.Expires.Before(next.expires)) {
				next.expires = k.Expires
			}
		}
	}
	next.accounts.replace(prepared)
	g.rules.Store(next)
}

// accountLocked builds the account with the given name, or returns nil if there is no such user. If a stored user
// and a user in a file have the same name, the stored user wins, provided that it has keys.
func (g *Guard) accountLocked(name string, now time.Time) *account {
	u, found := g.stored[name]
	// A stored user without keys, such as admin, exists only for logins to the console. So the user in the file
	// applies.
	if other, inFile := g.inFiles[name]; inFile && len(u.Keys) == 0 {
		u, found = other, true
	}
	ofServers := name == ServerUser
	for _, server := range []signing.Credentials{g.cfg.Inner, g.own} {
		if server.AccessKey != name || name == "" {
			continue
		}
		keys := []Key{{Secret: server.SecretKey}}
		// A user with the same name as the servers keeps its keys only if it is an enabled admin. Otherwise its
		// keys would gain the role admin.
		if u.Role == Admin && !u.Disabled {
			isServerKey := func(k Key) bool { return k.Secret == server.SecretKey }
			keys = append(keys, slices.DeleteFunc(slices.Clone(u.Keys), isServerKey)...)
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

// Users returns all users that can be authenticated, and all disabled users, sorted by name. The result contains
// their secret keys.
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

// sweepEvery is the interval, in seconds, at which Run removes closed connections from the guard.
const sweepEvery = 5

// Run periodically revokes the keys that have expired, and removes closed connections from the guard. It returns
// when ctx ends.
func (g *Guard) Run(ctx context.Context) error {
	tick := time.NewTimer(sleep.UntilBeat(time.Second))
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			tick.Reset(sleep.UntilBeat(time.Second))
			if expires := g.rules.Load().expires; !expires.IsZero() && !g.cfg.Now().Before(expires) {
				g.update(func() {})
			} else if n%sweepEvery == 0 {
				g.reviewAll(func(*holder) bool { return false })
			}
		}
	}
}

// RefusalCount returns the number of requests that the guard has refused, or would have refused in log-only mode.
func (g *Guard) RefusalCount() int64 { return g.refused.Load() }
