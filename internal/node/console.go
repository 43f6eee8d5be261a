// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/console"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/sso"
)

// ConsoleConfig is the configuration of the web console.
type ConsoleConfig struct {
	Dir         string     // for its files
	NameServers []string   // of the cluster; none: those of the broker in this process
	SSO         *SSOConfig // nil if single sign-on is off
}

// SSOConfig is the configuration of single sign-on to the console.
type SSOConfig = sso.Config

// DefaultSSOConfig returns the default values of the optional fields of an SSOConfig.
func DefaultSSOConfig() SSOConfig { return sso.DefaultConfig() }

// ResetConsolePassword sets a generated password for a user of the console with a directory and returns it.
func ResetConsolePassword(dir, user string) (string, error) { return account.ResetPassword(dir, user) }

// AwaitConsolePassword waits until a running console has accepted or refused the password of ResetConsolePassword, or until ctx ends.
func AwaitConsolePassword(ctx context.Context, dir, user string) (accepted bool, err error) {
	return account.AwaitReset(ctx, dir, user)
}

// startConsole starts the console. It is served by the HTTP server, which runs already.
func (n *node) startConsole(context.Context) error {
	if n.cfg.Console == nil || n.ports.http == nil {
		return nil
	}
	cfg := console.Config{Dir: n.cfg.Console.Dir, NameServers: n.cfg.Console.NameServers, Logger: n.log, Audit: n.audit, Quotas: n.quotas, Now: n.now}
	cfg.Users, cfg.UsersFixed, cfg.Notices = n.users, n.mirror.UsersFixed, n.cfg.AccessNotices()
	cfg.AccessBegins = n.cfg.Access != nil && n.cfg.Access.Begins
	cfg.Dial = n.compression.Dialer(n.dialAsTool)
	cfg.Memory = n.cfg.Memory
	cfg.SSO = n.cfg.Console.SSO
	cfg.Metadata = n.metadata
	cfg.Credentials = n.toolCredentials()
	if len(cfg.NameServers) == 0 {
		cfg.NameServers = n.ownNameServers()
	}
	defaults := broker.DefaultConfig()
	cfg.Settings = config.Reference(&defaults)
	c, err := console.New(cfg)
	if err != nil {
		return fmt.Errorf("start the console: %w", err)
	}
	n.console.Store(c)
	n.health.set(RoleConsole)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	n.serve(RoleConsole, func() error {
		defer close(ended)
		return c.Run(ctx)
	})
	n.stopFuncs = append(n.stopFuncs, func() error {
		cancel()
		<-ended
		return c.Close()
	})
	return nil
}

// withConsole passes requests to the console, except those for health, metrics and profiles.
func (n *node) withConsole(other http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case isHealthCheck(path), path == "/metrics", strings.HasPrefix(path, "/debug/pprof"):
			other.ServeHTTP(w, r)
			return
		}
		if c := n.console.Load(); c != nil {
			c.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Retry-After", "2")
		http.Error(w, "The server is starting.\n"+strings.Join(n.health.reasons(), "\n"), http.StatusServiceUnavailable)
	})
}
