// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

// The authorization code flow with PKCE.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// These are the paths of the console that call Begin and Finish.
const (
	BeginPath    = "/login/oidc"
	CallbackPath = BeginPath + "/callback"
)

const (
	// flowPrefix and the OAuth state form the name of a flow's cookie, so that several tabs can log in at the same time.
	flowPrefix = "goddard_login_"
	flowTime   = 10 * time.Minute
	maxFlows   = 5 // for each browser
)

// flow is what the browser keeps while the person logs in at the provider.
type flow struct {
	Nonce    string    `json:"nonce"`
	Verifier string    `json:"verifier"` // the PKCE code verifier
	Next     string    `json:"next"`
	Expires  time.Time `json:"expires"`
}

// Begin starts a login. It sets the cookie of the flow, and returns the address of the provider's login page. next is
// the path of the console that Finish will return.
func (s *Service) Begin(w http.ResponseWriter, r *http.Request, next string) (string, error) {
	d, err := s.provider.discovered(r.Context())
	if err != nil {
		return "", err
	}
	// Browsers send the oldest cookies first.
	flows := slices.DeleteFunc(r.Cookies(), func(c *http.Cookie) bool { return !strings.HasPrefix(c.Name, flowPrefix) })
	for ; len(flows) >= maxFlows; flows = flows[1:] {
		s.setFlowCookie(w, flows[0].Name, "")
	}
	state := rand.Text()
	name := flowPrefix + state
	f := flow{Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier(), Next: next, Expires: s.now().Add(flowTime)}
	value := s.sealer.seal(name, f)
	if len(value) > maxCookieBytes {
		f.Next = "/"
		value = s.sealer.seal(name, f)
	}
	s.setFlowCookie(w, name, value)
	return s.oauthConfig(d).AuthCodeURL(state, oidc.Nonce(f.Nonce), oauth2.S256ChallengeOption(f.Verifier)), nil
}

// setFlowCookie sets the cookie of a flow, or deletes the cookie if the value is empty.
func (s *Service) setFlowCookie(w http.ResponseWriter, name, value string) {
	cookie := &http.Cookie{
		Name:     name,
		Value:    value,
		Path:     s.console.EscapedPath() + BeginPath,
		MaxAge:   int(flowTime.Seconds()),
		HttpOnly: true,
		Secure:   s.UsesTLS(),
		SameSite: http.SameSiteLaxMode,
	}
	if value == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(w, cookie)
}

func (s *Service) oauthConfig(d *discovery) *oauth2.Config {
	scopes := append([]string{oidc.ScopeOpenID}, s.cfg.Scopes...)
	slices.Sort(scopes)
	return &oauth2.Config{
		ClientID:     s.cfg.ClientID,
		ClientSecret: s.provider.secret,
		Endpoint:     d.endpoint,
		RedirectURL:  s.URL(CallbackPath),
		Scopes:       slices.Compact(scopes),
	}
}

// Finish handles the callback of a login, which any server with the same configuration may have begun. It returns the
// person, and the path that was passed to Begin. It waits for the provider for at most providerTimeout.
func (s *Service) Finish(w http.ResponseWriter, r *http.Request) (p Person, next string, err error) {
	query := r.URL.Query()
	var f flow
	cookie, err := r.Cookie(flowPrefix + query.Get("state"))
	if err != nil || !s.sealer.open(cookie.Name, cookie.Value, &f) || !s.now().Before(f.Expires) {
		return Person{}, "", ErrNoFlow
	}
	s.setFlowCookie(w, cookie.Name, "")
	if code := query.Get("error"); code != "" {
		return Person{}, f.Next, fmt.Errorf("the provider has refused the login with %.60q", code)
	}
	ctx, cancel := context.WithTimeout(oidc.ClientContext(r.Context(), s.provider.client), providerTimeout)
	defer cancel()
	all, err := s.redeem(ctx, query.Get("code"), f)
	if err != nil {
		return Person{}, f.Next, err
	}
	p, err = s.cfg.personOf(all)
	return p, f.Next, err
}

// redeem exchanges an authorization code for an ID token, and returns the verified claims.
func (s *Service) redeem(ctx context.Context, code string, f flow) (claims, error) {
	d, err := s.provider.discovered(ctx)
	if err != nil {
		return nil, err
	}
	tokens, err := s.oauthConfig(d).Exchange(ctx, code, oauth2.VerifierOption(f.Verifier))
	if err != nil {
		return nil, s.provider.loginFailed(err)
	}
	raw, _ := tokens.Extra("id_token").(string)
	id, err := s.provider.verify(ctx, raw, s.cfg.ClientID)
	if err != nil {
		return nil, err
	}
	var all claims
	if err := id.Claims(&all); err != nil {
		return nil, fmt.Errorf("decode the claims: %w", err)
	}
	if id.Nonce != f.Nonce {
		return nil, errors.New("the ID token has the nonce of another login")
	}
	if party, named := all["azp"]; named && party != s.cfg.ClientID {
		return nil, errors.New("the ID token was issued to another client")
	}
	if s.cfg.isComplete(all) || d.UserInfoEndpoint() == "" {
		return all, nil
	}
	// Many providers keep ID tokens small, and offer the other claims at their UserInfo endpoint.
	info, err := d.UserInfo(ctx, oauth2.StaticTokenSource(tokens))
	if err != nil {
		return nil, s.provider.loginFailed(err)
	}
	more := claims{}
	if info.Subject == "" || info.Subject != id.Subject || info.Claims(&more) != nil {
		return nil, errors.New("the provider's UserInfo does not describe the person of the ID token")
	}
	return merge(all, more), nil
}

// ProviderLogoutURL returns the page at which a person logs out of the provider, or "" if no such page is known. It
// does not block.
func (s *Service) ProviderLogoutURL() string {
	d := s.provider.latest.Load()
	if d == nil || !isProtected(d.logoutURL) {
		return ""
	}
	u, _ := url.Parse(d.logoutURL) // isProtected has parsed the URL
	query := u.Query()
	query.Set("client_id", s.cfg.ClientID)
	u.RawQuery = query.Encode()
	return u.String()
}
