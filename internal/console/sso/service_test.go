// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso_test

import (
	"encoding/base64"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/console/sso"
	"github.com/goddard-mq/goddard/internal/testcluster/testoidc"
)

type claims = testoidc.Claims

// deps returns the dependencies of a server whose clock is ahead by the given time.
func deps(ahead time.Duration) sso.Deps {
	return sso.Deps{
		Metadata: metadata.InMemory(),
		Now:      func() time.Time { return time.Now().Add(ahead) },
		Logger:   slog.New(slog.DiscardHandler),
	}
}

func start(t testing.TB, cfg sso.Config, d sso.Deps) *sso.Service {
	t.Helper()
	s, err := sso.New(cfg, d)
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	ctx := t.Context() // not in the goroutine: F.Context panics once the fuzz target runs
	running.Go(func() { s.Run(ctx) })
	t.Cleanup(running.Wait)
	return s
}

// callback begins a login at s, and returns the request with which the browser comes back from the provider.
func callback(t *testing.T, p *testoidc.Provider, s *sso.Service, next string, c claims) *http.Request {
	t.Helper()
	w := httptest.NewRecorder()
	location, err := s.Begin(w, httptest.NewRequest("GET", sso.BeginPath, nil), next)
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequest("GET", p.Authorize(location, c), nil)
	r.AddCookie(w.Result().Cookies()[0])
	return r
}

func finish(s *sso.Service, r *http.Request) error {
	_, _, err := s.Finish(httptest.NewRecorder(), r)
	return err
}

func wantError(t *testing.T, what string, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("%s: %v, want an error with %q", what, err, text)
	}
}

func TestLoginFinishesAtAnotherServer(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	first, second := start(t, p.Config, deps(0)), start(t, p.Config, deps(0))
	for path, want := range map[string]string{"/topics?q=a": "/topics?q=a", strings.Repeat("/long", 1000): "/"} {
		r := callback(t, p, first, path, nil)
		person, next, err := second.Finish(httptest.NewRecorder(), r)
		if err != nil || next != want || person.Name != "oidc:alice" || person.Role != auth.Operator {
			t.Errorf("%+v, %q, %v", person, next, err)
		}
		wantError(t, "repeated callback", finish(first, r), "invalid_grant")
	}
}

func TestCallbackBelongsToItsBrowser(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	s := start(t, p.Config, deps(0))
	own, other := callback(t, p, s, "/", nil), callback(t, p, s, "/", nil)
	for name, cookie := range map[string]string{
		"no cookie":               "",
		"cookie of another login": other.Header.Get("Cookie"),
		"renamed cookie":          own.Cookies()[0].Name + "=" + other.Cookies()[0].Value,
	} {
		r := own.Clone(t.Context())
		r.Header.Set("Cookie", cookie)
		wantError(t, name, finish(s, r), sso.ErrNoFlow.Error())
	}
	wantError(t, "late callback", finish(start(t, p.Config, deps(11*time.Minute)), own), sso.ErrNoFlow.Error())
	other.URL.RawQuery = "state=" + other.FormValue("state") + "&code=" + own.FormValue("code")
	wantError(t, "code of another login", finish(s, other), "invalid_grant")
	other.URL.RawQuery += "&error=access_denied"
	wantError(t, "cancelled login", finish(s, other), "access_denied")
	wantError(t, "no nonce", finish(s, callback(t, p, s, "/", claims{"nonce": nil})), "nonce")
	wantError(t, "other party", finish(s, callback(t, p, s, "/", claims{"azp": "wiki"})), "another client")
}

func TestInvalidTokensAreRefused(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	p.Config.NameClaim = "email"
	p.Handle("/userinfo", testoidc.JSON(claims{"sub": "id-1"}))
	s := start(t, p.Config, deps(0))
	for want, c := range map[string]claims{
		"expired":            {"exp": time.Now().Add(-time.Minute).Unix()},
		"Expiry: 0001":       {"exp": nil},
		"not before":         {"nbf": time.Now().Add(time.Hour).Unix()},
		"audience":           {"aud": "wiki"},
		"different provider": {"iss": "https://other.test"},
		"claim sub":          {"sub": nil, "email": "a@b.test"},
		"no value":           {"groups": []any{"admin", "Admins", 7}},
		"not sent the claim": {"groups": nil},
		"printable":          {"email": "a\nadmin"},
		"at most 190":        {"email": strings.Repeat("a", 191)},
		"not verified":       {"email": "a@b.test", "email_verified": false},
		"more than":          {"padding": strings.Repeat("a", 32<<10)},
	} {
		_, err := s.VerifyBearer(t.Context(), p.Token(c))
		wantError(t, "bearer token", err, want)
		wantError(t, "ID token", finish(s, callback(t, p, s, "/", c)), want)
	}
	payload := strings.Split(p.Token(nil), ".")[1]
	for _, algorithm := range []string{"none", "HS256"} {
		header := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"` + algorithm + `"}`))
		_, err := s.VerifyBearer(t.Context(), header+"."+payload+".")
		wantError(t, algorithm, err, "algorithm")
	}
}

func TestAudienceOfTheAPI(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	p.Config.Audience = "api"
	s := start(t, p.Config, deps(0))
	_, err := s.VerifyBearer(t.Context(), p.Token(nil))
	wantError(t, "ID token as bearer token", err, "audience")
	person, err := s.VerifyBearer(t.Context(), p.Token(claims{"aud": []string{"x", "api"}, "preferred_username": nil}))
	if err != nil || person.Name != "oidc:id-1" || !s.Valid(person) {
		t.Errorf("%+v, %v", person, err)
	}
	if err := finish(s, callback(t, p, s, "/", nil)); err != nil {
		t.Error(err)
	}
}

func TestRolesComeFromTheClaim(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	for _, row := range []struct {
		path   string
		claims claims
		want   auth.Role
	}{
		{"groups", claims{"groups": []string{"viewers", "admins"}}, auth.Admin},
		{"realm_access.roles", claims{"realm_access": claims{"roles": []string{"viewers"}}}, auth.Viewer},
		{"access.mq.test.roles", claims{"access": claims{"mq.test": claims{"roles": "admins"}}}, auth.Admin},
		{"https://mq.test/role", claims{"https://mq.test/role": "operators"}, auth.Operator},
		{"realm_access.roles", claims{"realm_access": "admins"}, auth.NoRole},
		{"roles", claims{"roles": claims{"admins": claims{"1": "example.test"}}}, auth.Admin},
		{"roles", claims{"roles": []claims{{"admins": claims{"1": "example.test"}}}}, auth.Admin},
		{"roles", claims{"roles": claims{"admins": false, "operators": claims{}, "viewers": true}}, auth.Viewer},
		{"roles", claims{"roles": []claims{{"owner": "admins", "name": "viewers", "admins": true}}}, auth.Viewer},
		{"roles.name", claims{"roles": []claims{{"name": "sales"}, {"name": "admins"}}}, auth.Admin},
		{"roles", claims{"roles": []claims{{"name": "admins", "isEnabled": false}}}, auth.NoRole},
		{"roles.name", claims{"roles": []claims{{"name": "admins", "isEnabled": false}}}, auth.NoRole},
	} {
		p.Config.RolesClaim = row.path
		person, err := start(t, p.Config, deps(0)).VerifyBearer(t.Context(), p.Token(row.claims))
		if person.Role != row.want || errors.Is(err, sso.ErrNoRole) != (row.want == auth.NoRole) {
			t.Errorf("%v: %+v, %v", row, person, err)
		}
	}
}

func TestUserInfoAddsMissingClaims(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	p.Handle("/userinfo", testoidc.JSON(claims{"sub": "id-1", "groups": "viewers", "preferred_username": "other"}))
	s := start(t, p.Config, deps(0))
	person, _, err := s.Finish(httptest.NewRecorder(), callback(t, p, s, "/", claims{"groups": nil}))
	if err != nil || person.Role != auth.Viewer || person.Name != "oidc:alice" {
		t.Errorf("%+v, %v", person, err)
	}
	wantError(t, "other subject", finish(s, callback(t, p, s, "/", claims{"groups": nil, "sub": "id-2"})), "UserInfo")
}

func TestKeysFollowTheProvider(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	s := start(t, p.Config, deps(0))
	accept := func(what, token string) {
		if _, err := s.VerifyBearer(t.Context(), token); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	old := p.Token(nil)
	accept("first key", old)
	p.ReplaceKey()
	accept("new key", p.Token(nil))
	p.Handle("/keys", http.NotFound)
	_, err := s.VerifyBearer(t.Context(), old)
	wantError(t, "withdrawn key", err, "signature")
	accept("cached key during an outage", p.Token(nil))
}

func TestProviderThatStartsLater(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	p.Handle("/keys", http.NotFound)
	s := start(t, p.Config, deps(0))
	_, err := s.VerifyBearer(t.Context(), p.Token(nil))
	wantError(t, "outage", err, sso.ErrUnavailable.Error())
	p.ReplaceKey()
	for end := time.Now().Add(time.Minute); err != nil; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal(err)
		}
		_, err = s.VerifyBearer(t.Context(), p.Token(nil))
	}
}

func TestProviderNeedsATrustedCertificate(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	p.Config.CAFile = ""
	_, err := start(t, p.Config, deps(0)).VerifyBearer(t.Context(), p.Token(nil))
	wantError(t, "unknown authority", err, sso.ErrUnavailable.Error())
}

func TestErrorsDoNotRepeatTheClientSecret(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	var shown strings.Builder
	d := deps(0)
	d.Logger = slog.New(slog.NewTextHandler(&shown, nil))
	s := start(t, p.Config, d)
	for _, handler := range []http.HandlerFunc{
		func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, testoidc.ClientSecret, http.StatusBadGateway)
		},
		testoidc.JSON(claims{"error": testoidc.ClientSecret, "error_description": testoidc.ClientSecret}),
	} {
		p.Handle("/token", handler)
		shown.WriteString(finish(s, callback(t, p, s, "/", nil)).Error())
	}
	p.Config.ClientSecretFile = testoidc.ClientSecret
	_, err := sso.New(p.Config, d)
	if text := shown.String() + err.Error(); strings.Contains(text, testoidc.ClientSecret) || !strings.Contains(text, "502") {
		t.Error(text)
	}
}

func TestUnusableFilesStopTheStart(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	for want, change := range map[string]func(*sso.Config){
		"fewer than 32":  func(c *sso.Config) { c.SessionKeyFile = p.File("short") },
		"is empty":       func(c *sso.Config) { c.ClientSecretFile = p.File("\n") },
		"no certificate": func(c *sso.Config) { c.CAFile = p.File("text") },
	} {
		cfg := p.Config
		change(&cfg)
		_, err := sso.New(cfg, deps(0))
		wantError(t, "New", err, want)
	}
}
