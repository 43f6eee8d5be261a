// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

var (
	// ErrUnavailable means that the provider does not answer, or that its answer is unusable. The log has the cause.
	ErrUnavailable = errors.New("the identity provider is not available")
	// ErrNoRole means that the provider has authenticated a person whose claims give no role. The Person that is
	// returned with this error has a name, for the audit log.
	ErrNoRole = errors.New("the account has no role")
	// ErrNoFlow means that a callback belongs to no current login of this browser.
	ErrNoFlow = errors.New("the login has expired, or was begun in another browser or with other --oidc-* flags")
)

// maxTokenBytes limits the size of ID tokens and bearer tokens.
const maxTokenBytes = 32 << 10

// Deps holds the dependencies of a Service. All fields are required.
type Deps struct {
	Metadata *metadata.Store // stores the logouts
	Now      func() time.Time
	Logger   *slog.Logger
}

// Service authenticates people. It is safe for concurrent use. Logins and bearer tokens work only while Run runs.
type Service struct {
	cfg      Config
	console  *url.URL // Config.ConsoleURL without a final slash
	now      func() time.Time
	provider *provider
	sealer   sealer
	logouts  *logouts
}

// New validates the configuration and reads its files. It does not contact the provider.
func New(cfg Config, d Deps) (*Service, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s := &Service{cfg: cfg, now: d.Now, logouts: newLogouts(d)}
	var err error
	if s.console, err = url.Parse(strings.TrimRight(cfg.ConsoleURL, "/")); err != nil {
		return nil, err
	}
	if s.sealer, err = newSealer(&cfg); err != nil {
		return nil, err
	}
	if s.provider, err = newProvider(&cfg, d); err != nil {
		return nil, err
	}
	return s, nil
}

// Run fetches the provider's endpoints and signing keys, and keeps them up to date until ctx ends. Because this happens
// in the background, a provider that is down delays neither the start of a server, nor the requests of local users.
func (s *Service) Run(ctx context.Context) { s.provider.run(ctx) }

// URL returns the address at which browsers reach a path of the console. The path must begin with a slash.
func (s *Service) URL(path string) string { return s.console.String() + path }

// UsesTLS reports whether browsers reach the console with TLS.
func (s *Service) UsesTLS() bool { return s.console.Scheme == "https" }

// VerifyBearer returns the person of a bearer token. It may wait for the provider's keys, for at most providerTimeout.
func (s *Service) VerifyBearer(ctx context.Context, raw string) (Person, error) {
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()
	token, err := s.provider.verify(ctx, raw, cmp.Or(s.cfg.Audience, s.cfg.ClientID))
	if err != nil {
		return Person{}, err
	}
	if strings.HasPrefix(token.Nonce, noncePrefix) {
		return Person{}, errors.New("the token belongs to a login to the console: send an access token")
	}
	var c claims
	if err := token.Claims(&c); err != nil {
		return Person{}, fmt.Errorf("decode the claims: %w", err)
	}
	p, err := s.cfg.personOf(c)
	p.Expires = token.Expiry
	return p, err
}
