// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/goddard-mq/goddard/internal/vsync"
)

const (
	providerTimeout = 10 * time.Second
	refreshInterval = 5 * time.Minute
	minRefreshPause = time.Second // limits the requests to the provider that invalid tokens can cause
	maxLoggedKeys   = 20          // for each refresh
)

// provider caches the addresses and keys of the provider, and verifies tokens with these keys.
//
// It takes the place of oidc.RemoteKeySet, which asks the provider once for every invalid token, and which keeps
// trusting a withdrawn key until a token with an unknown key arrives.
type provider struct {
	issuer   string
	secret   string            // the client secret
	redactor *strings.Replacer // removes the secret, in each form in which it is sent
	client   *http.Client
	now      func() time.Time
	log      *slog.Logger
	failures failureLog

	latest    vsync.Pointer[discovery] // nil until the first refresh has succeeded
	failing   atomic.Bool              // true if the last refresh has failed
	attempted chan struct{}            // closed when the first refresh has ended
	wake      chan struct{}            // asks run for a refresh

	mu   sync.Mutex
	next chan struct{} // closed at the end of the next refresh that begins
}

func newProvider(c *Config, d Deps) (*provider, error) {
	secret, err := readFile("--oidc-client-secret-file", c.ClientSecretFile)
	if err != nil {
		return nil, err
	}
	client, err := newClient(c.CAFile)
	if err != nil {
		return nil, err
	}
	log := d.Logger.With("issuer", c.Issuer)
	escaped := url.QueryEscape(secret)
	basic := base64.RawStdEncoding.EncodeToString([]byte(url.QueryEscape(c.ClientID) + ":" + escaped))
	first := make(chan struct{})
	return &provider{
		issuer:    c.Issuer,
		secret:    secret,
		redactor:  strings.NewReplacer(basic, "***", escaped, "***", secret, "***"),
		client:    client,
		now:       d.Now,
		log:       log,
		failures:  failureLog{log: log, now: d.Now},
		attempted: first,
		wake:      make(chan struct{}, 1),
		next:      first,
	}, nil
}

// run refreshes the cache regularly and on demand, until ctx ends.
func (p *provider) run(ctx context.Context) {
	defer p.client.CloseIdleConnections()
	wait := func(d time.Duration, wake <-chan struct{}) {
		select {
		case <-ctx.Done():
		case <-wake:
		case <-time.After(d):
		}
	}
	for ctx.Err() == nil {
		p.refresh(ctx)
		wait(minRefreshPause, nil)
		if p.failing.Load() {
			wait(providerTimeout, p.wake)
		} else {
			wait(refreshInterval, p.wake)
		}
	}
}

// refresh fetches the addresses and keys. If that fails, the earlier ones stay in use.
func (p *provider) refresh(ctx context.Context) {
	p.mu.Lock()
	ended := p.next
	p.next = make(chan struct{})
	p.mu.Unlock()
	defer close(ended)

	d, err := discover(ctx, p.client, p.issuer)
	if err == nil {
		p.logDroppedKeys(p.latest.Swap(d), d)
	}
	wasFailing := p.failing.Swap(err != nil)
	switch {
	case err != nil && !wasFailing && ctx.Err() == nil:
		p.log.Warn("identity provider is not available, retrying; local users can still log in",
			"err", p.loggable(err.Error()))
	case err == nil && wasFailing:
		p.log.Info("identity provider is available again")
	}
}

// logDroppedKeys warns of the keys that cannot be used, unless the previous refresh has dropped them too. previous may be nil.
func (p *provider) logDroppedKeys(previous, d *discovery) {
	for _, cause := range d.keys.dropped[:min(len(d.keys.dropped), maxLoggedKeys)] {
		if previous == nil || !slices.Contains(previous.keys.dropped, cause) {
			p.log.Warn("a key of the identity provider cannot be used, so the tokens that it signs are refused",
				"err", p.loggable(cause))
		}
	}
}

// requestRefresh asks for a refresh, and returns a channel that is closed at the end of that refresh.
func (p *provider) requestRefresh() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
	return p.next
}

// discovered returns the cached addresses and keys, or ErrUnavailable. It waits only for the first refresh.
func (p *provider) discovered(ctx context.Context) (*discovery, error) {
	select {
	case <-p.attempted:
	case <-ctx.Done():
	}
	if d := p.latest.Load(); d != nil {
		return d, nil
	}
	p.requestRefresh()
	return nil, ErrUnavailable
}

// verify checks the signature, the issuer, the audience and the validity period of a token.
func (p *provider) verify(ctx context.Context, raw, audience string) (*oidc.IDToken, error) {
	if raw == "" || len(raw) > maxTokenBytes {
		return nil, fmt.Errorf("the token is missing, or has more than %d bytes", maxTokenBytes)
	}
	if _, err := p.discovered(ctx); err != nil {
		return nil, err
	}
	header, payload := decodeToken(raw)
	if err := checkTokenType(header, payload); err != nil {
		return nil, err
	}
	algorithms := []string{
		oidc.RS256, oidc.RS384, oidc.RS512, oidc.PS256, oidc.PS384, oidc.PS512,
		oidc.ES256, oidc.ES384, oidc.ES512, oidc.EdDSA,
	}
	cfg := &oidc.Config{ClientID: audience, SupportedSigningAlgs: algorithms, Now: p.now}
	token, err := oidc.NewVerifier(p.issuer, p, cfg).Verify(ctx, raw)
	if err != nil {
		return nil, p.withRemedy(err, header, payload, audience)
	}
	return token, nil
}

// VerifySignature implements oidc.KeySet. If no cached key fits, the provider may have a new key. VerifySignature then
// waits for a refresh, unless the provider is known to be down.
func (p *provider) VerifySignature(ctx context.Context, raw string) ([]byte, error) {
	payload, err := p.latest.Load().keys.VerifySignature(ctx, raw)
	if err == nil {
		return payload, nil
	}
	refreshed := p.requestRefresh()
	if p.failing.Load() {
		return nil, err
	}
	select {
	case <-refreshed:
		return p.latest.Load().keys.VerifySignature(ctx, raw)
	case <-ctx.Done():
		return nil, err
	}
}

// loginFailed returns the error to show for a request to the provider that has failed during a login. It logs the
// details, which the person must not see.
func (p *provider) loginFailed(err error) error {
	cause := err.Error()
	// Leave out the body of the token endpoint's response, which may repeat the request with the client secret.
	if response, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		if response.ErrorCode != "" {
			code := p.loggable(response.ErrorCode)
			p.failures.warn("identity provider refused to issue a token",
				"err", code, "description", p.loggable(response.ErrorDescription))
			return fmt.Errorf("the provider has refused to issue a token, with %.60q: see the server's log", code)
		}
		cause = fmt.Sprintf("the token endpoint has answered with status %d", response.Response.StatusCode)
	}
	p.failures.warn("request to the identity provider failed during a login", "err", p.loggable(cause))
	return ErrUnavailable
}

// loggable returns the beginning of a text from the provider, without the client secret.
func (p *provider) loggable(text string) string {
	return fmt.Sprintf("%.400s", p.redactor.Replace(text))
}
