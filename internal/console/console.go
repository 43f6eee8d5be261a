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
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/httpconsumer"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/ops"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/console/server"
	"github.com/goddard-mq/goddard/internal/console/shared"
	"github.com/goddard-mq/goddard/internal/console/sso"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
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
	// AccessBegins is true if the server has access control, and its last start has enforced none.
	AccessBegins bool
	// Notices say which protection the server lacks. They are shown with the problems of the cluster.
	Notices []string
	// Interval is the time between two requests for rates and lag. 0 means 10 s.
	Interval time.Duration
	// Patience is the time after which a broker without a response is checked, see admin.Config. 0 means 750 ms.
	Patience time.Duration

	// Only tests set these fields.
	PasswordRounds int           // see account.Config.Rounds
	RoundWait      time.Duration // see watch.Watcher.RoundWait; 0 means the default
	MaxRead        int64         // messages that one search reads; 0 means the default
}

const defaultPatience = 750 * time.Millisecond

// Console serves the web console. It is an http.Handler for all paths that the process does not use otherwise.
type Console struct {
	*api.Services
	server   *server.Server
	ownAudit bool   // true if the console has opened the audit log, and must close it
	password string // of the first start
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
		cfg.Interval = watch.DefaultInterval
	}
	if cfg.Metadata == nil {
		cfg.Metadata = metadata.InMemory()
	}
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the directory of the console: %w", err)
	}
	c := &Console{Services: &api.Services{
		Now:         cfg.Now,
		NameServers: cfg.NameServers,
		Settings:    cfg.Settings,
		Notices:     cfg.Notices,
		Interval:    cfg.Interval,
		MaxRead:     cmp.Or(cfg.MaxRead, messageops.DefaultMaxRead),
		Log:         cfg.Logger,
		Connect:     cfg.cluster(),
		Quotas:      cfg.Quotas,
		Budget:      cfg.Memory,
		Turns:       budget.NewTurns(cfg.Memory),
		Guard:       account.NewGuard(),
		Tails:       api.NewTails(),
		Searches:    make(chan struct{}, messageops.MaxSearches),
		Exports:     make(chan struct{}, messageops.MaxExports),
	}}
	c.Shared = shared.NewStore(cfg.Metadata)
	c.Sessions = shared.NewSessions(c.Shared)
	c.Jobs = resend.NewJobs(c.Shared, min(resend.OutcomeTime, cfg.Interval))
	defer func() {
		if err != nil {
			_ = c.Close()
		}
	}()
	// This step comes before account.Open. If the start failed after that call, nobody would see the first password.
	if c.SSO, err = c.newSSO(&cfg); err != nil {
		return nil, err
	}
	if c.Users, c.password, err = account.Open(&account.Config{
		Dir:    cfg.Dir,
		Users:  cfg.Users,
		Fixed:  cfg.UsersFixed,
		Logger: cfg.Logger,
		Rounds: cfg.PasswordRounds,

		AccessBegins: cfg.AccessBegins,
	}); err != nil {
		return nil, err
	}
	if c.Audit = cfg.Audit; c.Audit == nil {
		c.Audit = audit.New(cfg.Dir, cfg.Logger)
		c.ownAudit = true
	}
	if c.History, err = watch.OpenHistory(cfg.Dir, cfg.Logger); err != nil {
		return nil, err
	}
	if c.Admin, err = admin.New(admin.Config{
		NameServers: cfg.NameServers, Patience: cmp.Or(cfg.Patience, defaultPatience), Logger: cfg.Logger, Dial: cfg.Dial, Credentials: cfg.Credentials,
	}); err != nil {
		return nil, err
	}
	routeRefresh := client.RouteRefresh(3 * min(cfg.Interval, watch.DefaultInterval))
	// A topic is created on its page, not by sending to it.
	if c.Producer, err = client.NewProducer(c.Connect, routeRefresh, client.ProducerGroup(naming.ProducerGroup), client.TopicTemplate("")); err != nil {
		return nil, err
	}
	c.Receivers = httpconsumer.New(c.Admin, c.Connect)
	c.Known = watch.OpenKnownBrokers(cfg.Dir, cfg.Logger)
	c.Watcher = watch.NewWatcher(c.Admin, c.History, c.Known, cfg.Interval)
	c.Watcher.Jobs, c.Watcher.RoundWait = c.Jobs, cmp.Or(cfg.RoundWait, watch.DefaultRoundWait)
	c.server = server.New(c.Services, ops.Operations())
	return c, nil
}

// newSSO returns the service of single sign-on, or nil if single sign-on is off.
func (c *Console) newSSO(cfg *Config) (*sso.Service, error) {
	if cfg.SSO == nil {
		return nil, nil
	}
	return sso.New(*cfg.SSO, sso.Deps{
		Metadata: cfg.Metadata,
		Now:      cfg.Now,
		Logger:   cfg.Logger,
	})
}

// cluster returns the options with which producers, consumers and readers connect.
func (c *Config) cluster() client.Option {
	return client.Options(client.NameServers(c.NameServers...), client.Logger(c.Logger), client.Dialer(c.Dial), client.SignWith(client.Credentials(c.Credentials)))
}

// ServeHTTP serves a request.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) { c.server.ServeHTTP(w, r) }

// OnlyAdmins returns a handler that passes a request to next if an administrator of the whole cluster has sent it.
func (c *Console) OnlyAdmins(next http.Handler) http.Handler { return c.server.OnlyAdmins(next) }

// Scrub verifies the file of the users, and replaces a damaged copy. The file of the known brokers needs no scrubbing,
// because it is written every minute.
func (c *Console) Scrub() statefile.Finding { return c.Users.Scrub() }

// FirstPassword returns the generated password of the user admin if New has generated one, otherwise "".
func (c *Console) FirstPassword() string { return c.password }

// SetNameServers replaces the name servers of Config, after servers have joined the cluster, left it or moved.
func (c *Console) SetNameServers(addrs []string) { c.Admin.SetNameServers(addrs) }

// Run asks the cluster for rates and lag until ctx ends. It returns when everything that the console started has ended.
func (c *Console) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { c.Users.Run(ctx, c.Log) })
	running.Go(func() { c.Sessions.Run(ctx) })
	running.Go(func() { c.endLockedSessions(ctx) })
	running.Go(func() { c.Jobs.Share(ctx) })
	if c.SSO != nil {
		running.Go(func() { c.SSO.Run(ctx) })
	}
	c.Watcher.Run(ctx)
	return nil
}

// Close ends running jobs, closes the connections and the files.
func (c *Console) Close() error {
	var errs []error
	c.Jobs.Close()
	if c.Receivers != nil {
		c.Receivers.Close()
	}
	if c.Producer != nil {
		errs = append(errs, c.Producer.Close())
	}
	if c.Admin != nil {
		errs = append(errs, c.Admin.Close())
	}
	if c.Users != nil {
		errs = append(errs, c.Users.Close())
	}
	if c.History != nil {
		errs = append(errs, c.History.Close())
	}
	if c.ownAudit {
		errs = append(errs, c.Audit.Close())
	}
	return errors.Join(errs...)
}
