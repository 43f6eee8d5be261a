// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso_test

import (
	"encoding/base64"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/console/sso"
	"github.com/goddard-mq/goddard/internal/testcluster/testoidc"
)

func TestNamesOfPeople(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	s := start(t, p.Config, deps(0))
	for name, valid := range map[string]bool{
		"张\u3000三": true, "a\u00a0b": true, "a\u200cb": true, `CORP\o'neil`: true,
		"a\u2028b": false, "a\u202eb": false, "a\tb": false,
	} {
		for _, claim := range []any{name, []string{name}} {
			person, err := s.VerifyBearer(t.Context(), p.Token(claims{"preferred_username": claim}))
			if (err == nil) != valid || (valid && person.Name != sso.NamePrefix+name) {
				t.Errorf("%q: %+v, %v", claim, person, err)
			}
		}
	}
}

func TestErrorsNameTheSetting(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	p.Config.NameClaim = "email"
	p.Handle("/userinfo", testoidc.JSON(claims{"sub": "id-1"}))
	overage := claims{
		"groups":         nil,
		"_claim_names":   claims{"groups": "src1"},
		"_claim_sources": claims{"src1": claims{"endpoint": p.Config.Issuer + "/graph"}},
	}
	for _, row := range []struct {
		path   string
		claims claims
		want   string
	}{
		{"groups", overage, "app roles"},
		{"groups", claims{"groups": []string{"/admins"}}, `received ["/admins"]`},
		{"group", nil, `"exp","groups"`},
		{"realm_access.roles", nil, "Add to ID token"},
		{"urn:zitadel:iam:org:project:roles", nil, "Assert Roles"},
		{"groups", claims{"aud": "account"}, "'Audience' mapper"},
		{"groups", claims{"iss": "https://sts.test/tenant/"}, "requestedAccessTokenVersion"},
		{"groups", claims{"email": boss, "email_verified": false}, "--oidc-trust-addresses"},
	} {
		p.Config.RolesClaim = row.path
		s := start(t, p.Config, deps(0))
		_, err := s.VerifyBearer(t.Context(), p.Token(row.claims))
		wantError(t, "bearer token", err, row.want)
		wantError(t, "login", finish(s, callback(t, p, s, "/", row.claims)), row.want)
	}
	header := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"HS256"}`))
	_, err := start(t, p.Config, deps(0)).VerifyBearer(t.Context(), header+".e30.")
	wantError(t, "shared key", err, "Signing Key")
}

func TestLogHasWhatWasReceived(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	var log strings.Builder
	now := time.Now()
	d := deps(0)
	d.Now = func() time.Time { return now }
	d.Logger = slog.New(slog.NewTextHandler(&log, nil))
	s := start(t, p.Config, d)
	wantError(t, "full path", finish(s, callback(t, p, s, "/", claims{"groups": "/admins"})), "no role")
	p.Handle("/token", func(w http.ResponseWriter, r *http.Request) {
		description := "expired: " + r.Header.Get("Authorization")
		testoidc.JSON(claims{"error": "invalid_client", "error_description": description})(w, r)
	})
	r := callback(t, p, s, "/", nil)
	wantError(t, "expired secret", finish(s, r), "invalid_client")
	r.URL.RawQuery += "&error=access_denied&error_description=not+assigned"
	for range 30 {
		wantError(t, "refused login", finish(s, r), "not assigned")
	}
	for _, want := range []string{"/admins", "expired: Basic ***", "not assigned"} {
		if text := log.String(); !strings.Contains(text, want) || strings.Count(text, "\n") != 20 {
			t.Errorf("want 20 lines and %q in: %s", want, text)
		}
	}
}

func TestRefusedUserInfoIsNoOutage(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	s := start(t, p.Config, deps(0))
	p.Handle("/userinfo", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	if err := finish(s, callback(t, p, s, "/", claims{"preferred_username": nil})); err != nil {
		t.Error(err)
	}
	wantError(t, "no groups", finish(s, callback(t, p, s, "/", claims{"groups": nil})), "not sent the claim")
	p.Handle("/userinfo", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
	wantError(t, "outage", finish(s, callback(t, p, s, "/", claims{"groups": nil})), sso.ErrUnavailable.Error())
}

func TestLogoutLinkHasTheIDToken(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	s := start(t, p.Config, deps(0))
	hintAfterLogin := func(c claims) string {
		w := httptest.NewRecorder()
		if _, _, err := s.Finish(w, callback(t, p, s, "/", c)); err != nil {
			t.Fatal(err)
		}
		r := httptest.NewRequest("POST", "/logout", nil)
		for _, cookie := range w.Result().Cookies() {
			if cookie.Path == r.URL.Path {
				r.AddCookie(cookie)
			}
		}
		link, err := url.Parse(s.ProviderLogoutURL(httptest.NewRecorder(), r, alice))
		if err != nil {
			t.Fatal(err)
		}
		return link.Query().Get("id_token_hint")
	}
	_, err := s.VerifyBearer(t.Context(), hintAfterLogin(nil))
	wantError(t, "the hint as a bearer token", err, "belongs to a login")
	for name, c := range map[string]claims{"other person": {"sub": "id-2"}, "large": {"a": strings.Repeat("a", 2000)}} {
		if hint := hintAfterLogin(c); hint != "" {
			t.Errorf("%s: %s", name, hint)
		}
	}
}
