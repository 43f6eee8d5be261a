// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/console/httpconsumer"
	"github.com/goddard-mq/goddard/internal/console/shared"
	"github.com/goddard-mq/goddard/internal/console/sso"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// Config is the configuration of a Console.
type Config struct {
	NameServers []string       // of the cluster
	Dir         string         // for users, audit log and history; it is created if it does not exist
	Settings    []config.Entry // describes the settings of Goddard's brokers
	Logger      *slog.Logger   // nil: discards
	// Now is the time of day of the cluster, for times that users enter and for the audit log. nil: time.Now.
	Now func() time.Time
	// Audit is the audit log of the process. nil: the console has its own in Dir.
	Audit *audit.Log
	// Dial connects to a server. nil: plain TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Credentials sign all requests, for brokers with access control.
	Credentials signing.Credentials
	// Users are those of the cluster. nil: the console has its own, in Dir.
	Users *auth.Directory
	// SSO configures single sign-on. If it is nil, only local users can log in.
	SSO *sso.Config
	// Metadata stores sessions, logouts and jobs. If it is nil, they are kept in memory.
	Metadata *metadata.Store
	// Quotas are those of the process. nil: users have none.
	Quotas *quota.Limiter
	// Memory is the memory budget of the process. nil: there is no limit.
	Memory *budget.Budget
	// UsersFixed, if set, returns why Users must not be changed now, or nil.
	UsersFixed func() error
	// Notices say which protection the server lacks. They are shown with the problems of the cluster.
	Notices []string
	// Interval is the time between two requests for rates and lag. 0 means 10 s.
	Interval time.Duration
	// Patience is the time after which a broker without a response is checked, see admin.Config. 0 means 750 ms.
	Patience time.Duration

	// Only tests set these fields.
	passwordRounds int           // of PBKDF2; 0: defaultRounds
	roundWait      time.Duration // see watcher.roundWait; 0: defaultRoundWait
	maxRead        int64         // messages that one search reads; 0: defaultMaxRead
}

const (
	defaultRoundWait = 3 * time.Second
	defaultInterval  = 10 * time.Second
	defaultPatience  = 750 * time.Millisecond
)

// Console serves the web console. It is an http.Handler for all paths that the process does not use otherwise.
type Console struct {
	cfg         Config
	log         *slog.Logger
	admin       *admin.Conn
	users       *users
	shared      *shared.Store
	sessions    *shared.Sessions
	verified    *verifiedHeaders
	signOn      *signOn // nil if single sign-on is off
	guard       *guard
	audit       *audit.Log
	history     *history
	known       *knownBrokers
	watcher     *watcher
	jobs        *jobs
	producer    *client.Producer
	plainTopics plainTopics
	receivers   *httpconsumer.Service
	tails       *tails
	searches    chan struct{} // searches in progress, see maxSearches
	exports     chan struct{} // exports in progress, see maxExports
	turns       *budget.Turns // of the requests and jobs that read messages
	handler     http.Handler
	password    string // of the first start
}

// New opens the files of a console. It connects to no server yet.
func New(cfg Config) (_ *Console, err error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Interval <= 0 {
		cfg.Interval = defaultInterval
	}
	if cfg.Metadata == nil {
		cfg.Metadata = metadata.InMemory()
	}
	cfg.maxRead = cmp.Or(cfg.maxRead, defaultMaxRead)
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the directory of the console: %w", err)
	}
	c := &Console{cfg: cfg, log: cfg.Logger, verified: newVerifiedHeaders(), guard: newGuard(),
		tails: &tails{byUser: map[string]int{}}, searches: make(chan struct{}, maxSearches), turns: budget.NewTurns(cfg.Memory)}
	c.exports = make(chan struct{}, maxExports)
	c.shared = shared.NewStore(cfg.Metadata, func() bool { return c.watcher.hasFinished(sharingFormat) })
	c.sessions = shared.NewSessions(c.shared)
	c.jobs = newJobs(c.shared, min(outcomeTime, cfg.Interval))
	defer func() {
		if err != nil {
			_ = c.Close()
		}
	}()
	// This step comes before openUsers. If the start failed after openUsers, nobody would see the first password.
	if c.signOn, err = newSignOn(c); err != nil {
		return nil, err
	}
	if c.users, c.password, err = openUsers(&cfg); err != nil {
		return nil, err
	}
	if c.audit = cfg.Audit; c.audit == nil {
		c.audit = audit.New(cfg.Dir, cfg.Logger)
	}
	if c.history, err = openHistory(cfg.Dir, cfg.Logger); err != nil {
		return nil, err
	}
	if c.admin, err = admin.New(admin.Config{
		NameServers: cfg.NameServers, Patience: cmp.Or(cfg.Patience, defaultPatience), Logger: cfg.Logger, Dial: cfg.Dial, Credentials: cfg.Credentials,
	}); err != nil {
		return nil, err
	}
	servers := cfg.cluster()
	routeRefresh := client.RouteRefresh(3 * min(cfg.Interval, defaultInterval))
	// A topic is created on its page, not by sending to it.
	if c.producer, err = client.NewProducer(servers, routeRefresh, client.ProducerGroup(producerGroup), client.TopicTemplate("")); err != nil {
		return nil, err
	}
	c.receivers = httpconsumer.New(c.admin, servers)
	c.known = openKnownBrokers(cfg.Dir, cfg.Logger)
	c.watcher = newWatcher(c.admin, c.history, c.known, cfg.Interval, cfg.Logger)
	c.watcher.jobs, c.watcher.roundWait = c.jobs, cmp.Or(cfg.roundWait, defaultRoundWait)
	c.handler = c.routes()
	return c, nil
}

// cluster returns the options with which producers, consumers and readers connect.
func (c *Config) cluster() client.Option {
	return client.Options(client.NameServers(c.NameServers...), client.Logger(c.Logger), client.Dialer(c.Dial), client.SignWith(client.Credentials(c.Credentials)))
}

const producerGroup = "GODDARD_CONSOLE"

// FirstPassword returns the generated password of the user admin if New has created the first user, otherwise "".
func (c *Console) FirstPassword() string { return c.password }

// SetNameServers replaces the name servers of Config, after servers have joined the cluster, left it or moved.
func (c *Console) SetNameServers(addrs []string) { c.admin.SetNameServers(addrs) }

// Run asks the cluster for rates and lag until ctx ends. It returns when everything that the console started has ended.
func (c *Console) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { c.users.run(ctx, c.log) })
	running.Go(func() { c.sessions.Run(ctx) })
	running.Go(func() { c.jobs.share(ctx) })
	if c.signOn != nil {
		running.Go(func() { c.signOn.Run(ctx) })
	}
	c.watcher.run(ctx)
	return nil
}

// Close ends running jobs, closes the connections and the files.
func (c *Console) Close() error {
	var errs []error
	c.jobs.close()
	if c.receivers != nil {
		c.receivers.Close()
	}
	if c.producer != nil {
		errs = append(errs, c.producer.Close())
	}
	if c.admin != nil {
		errs = append(errs, c.admin.Close())
	}
	if c.users != nil {
		errs = append(errs, c.users.close())
	}
	if c.history != nil {
		errs = append(errs, c.history.close())
	}
	if c.audit != nil && c.cfg.Audit == nil {
		errs = append(errs, c.audit.Close())
	}
	return errors.Join(errs...)
}
