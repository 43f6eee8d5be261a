// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"log/slog"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/httpconsumer"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/console/shared"
	"github.com/goddard-mq/goddard/internal/console/sso"
	"github.com/goddard-mq/goddard/internal/console/watch"
)

// Services holds the parts of a console that the server and all operations share.
type Services struct {
	Now         func() time.Time // returns the time of day of the cluster
	NameServers []string         // as configured at the start
	Settings    []config.Entry   // describes the settings of Goddard's brokers
	Notices     []string         // say which protection the server lacks
	Interval    time.Duration    // between two rounds of the watcher
	MaxRead     int64            // messages that one search reads
	Log         *slog.Logger

	Admin       *admin.Conn
	Connect     client.Option // the options with which producers, consumers and readers connect
	Producer    *client.Producer
	Receivers   *httpconsumer.Service
	PlainTopics PlainTopics

	Users    *account.Users
	Guard    *account.Guard // slows down the guessing of passwords
	Shared   *shared.Store
	Sessions *shared.Sessions
	SSO      *sso.Service // nil if single sign-on is off
	Audit    *audit.Log

	History *watch.History
	Known   *watch.KnownBrokers
	Watcher *watch.Watcher
	Jobs    *resend.Jobs

	Quotas   *quota.Limiter // nil if users have no quotas
	Budget   *budget.Budget // the memory of the process; nil if there is no limit
	Turns    *budget.Turns  // of the requests and jobs that read messages
	Tails    *Tails
	Searches chan struct{} // has an element for each search in progress, see MaxSearches
	Exports  chan struct{} // has an element for each export in progress, see MaxExports
}

// AuditEntry is an entry of the audit log.
type AuditEntry = audit.Entry

// These are the actions of logins and logouts in the audit log.
const (
	LogIn  = "log in"
	LogOut = "log out"
)

// Record adds an entry of the console to the audit log, and writes it before the response is sent.
func (s *Services) Record(e AuditEntry) {
	if e.Via = audit.ViaConsole; e.Action == LogIn || e.Action == LogOut {
		e.Repeats = audit.Freely
	}
	s.Audit.Add(e)
	s.Audit.Flush()
}

// plainTopicsAge is how long the console remembers that a topic is not compacted.
const plainTopicsAge = 10 * time.Second

// PlainTopics has the topics that are known not to be compacted, so that most sends with keys need no request for the topic's settings.
type PlainTopics struct {
	mu    sync.Mutex
	names map[string]bool
	since time.Time
}

func (p *PlainTopics) Has(topic string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.names[topic] && time.Since(p.since) < plainTopicsAge
}

func (p *PlainTopics) Add(topic string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.since) >= plainTopicsAge {
		p.names, p.since = map[string]bool{}, time.Now()
	}
	p.names[topic] = true
}

// MaxTails is the number of streams that a user may have at the same time.
const MaxTails = 50

// Tails has the numbers of streams, so that no user can have too many.
type Tails struct {
	mu     sync.Mutex // guards byUser
	byUser map[string]int
}

// NewTails returns a table without streams.
func NewTails() *Tails { return &Tails{byUser: map[string]int{}} }

// Begin returns a function that must be called at the end of the stream, false if the user has too many.
func (t *Tails) Begin(user string) (end func(), ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byUser[user] >= MaxTails {
		return nil, false
	}
	t.byUser[user]++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.byUser[user]--; t.byUser[user] == 0 {
			delete(t.byUser, user)
		}
	}, true
}
