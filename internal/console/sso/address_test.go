// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso_test

import (
	"errors"
	"net/http/httptest"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/console/sso"
	"github.com/goddard-mq/goddard/internal/testcluster/testoidc"
)

const boss = "boss@example.test"

func TestOnlyAVerifiedAddressGivesARole(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	p.Config.Admins = []string{boss, "+1555"}
	p.Handle("/userinfo", testoidc.JSON(claims{"sub": "id-1"}))
	for _, row := range []struct {
		path     string
		claims   claims
		verified bool
	}{
		{"email", claims{"email": boss, "email_verified": true}, true},
		{"email", claims{"email": boss, "email_verified": "true"}, true},
		{"email", claims{"email": boss, "xms_edov": true}, true},
		{"email", claims{"email": boss, "email_verified": false}, false},
		{"email", claims{"email": boss, "email_verified": "False"}, false},
		{"email", claims{"email": boss, "email_verified": true, "emailVerified": false}, false},
		{"email", claims{"email": boss}, false},
		{"phone_number", claims{"phone_number": "+1555", "email_verified": true}, false},
		{"user.email", claims{"user": claims{"email": boss}, "email_verified": true}, false},
		{"user.email", claims{"user": claims{"email": boss, "email_verified": true}}, true},
		{"upn", claims{"upn": boss, "email": boss, "email_verified": false}, false},
		{"groups", claims{"groups": boss, "email": "a@example.test", "email_verified": false}, true},
	} {
		for _, trust := range []bool{false, true} {
			p.Config.RolesClaim = row.path
			p.Config.TrustAddresses = trust
			s := start(t, p.Config, deps(0))
			want := row.verified || trust
			person, err := s.VerifyBearer(t.Context(), p.Token(row.claims))
			if (person.Role == auth.Admin) != want || errors.Is(err, sso.ErrNoRole) == want {
				t.Errorf("bearer token %v, trust %t: %+v, %v", row, trust, person, err)
			}
			if err := finish(s, callback(t, p, s, "/", row.claims)); (err == nil) != want {
				t.Errorf("login %v, trust %t: %v", row, trust, err)
			}
		}
	}
}

func TestVerificationBelongsToItsAddress(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	p.Config.RolesClaim = "email"
	p.Config.Admins = []string{boss}
	s := start(t, p.Config, deps(0))
	for _, row := range []struct {
		token, info claims
		want        auth.Role
	}{
		{claims{"email": boss}, claims{"email": boss, "email_verified": true}, auth.Admin},
		{nil, claims{"email": boss, "email_verified": true}, auth.Admin},
		{claims{"email": boss}, claims{"email": "a@example.test", "email_verified": true}, auth.NoRole},
		{claims{"email_verified": true}, claims{"email": boss, "email_verified": false}, auth.NoRole},
	} {
		row.info["sub"] = "id-1"
		p.Handle("/userinfo", testoidc.JSON(row.info))
		person, _, err := s.Finish(httptest.NewRecorder(), callback(t, p, s, "/", row.token))
		if person.Role != row.want {
			t.Errorf("%v: %+v, %v", row, person, err)
		}
	}
	p.Config.TrustAddresses = true
	wantSession(t, "begun while addresses were trusted", s, start(t, p.Config, deps(0)).StartSession(alice), false)
}
