// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso_test

import (
	"context"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/console/sso"
	"github.com/goddard-mq/goddard/internal/testcluster/testoidc"
)

var alice = sso.Person{Name: "oidc:alice", Subject: "id-1", Role: auth.Operator}

func wantSession(t *testing.T, what string, s *sso.Service, cookie string, want bool) {
	t.Helper()
	if _, valid := s.Session(cookie); valid != want {
		t.Errorf("%s: valid is %t", what, valid)
	}
}

func TestWhereASessionIsValid(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	s := start(t, p.Config, deps(0))
	cookie := s.StartSession(alice)
	otherKey, otherRoles := p.Config, p.Config
	otherKey.SessionKeyFile = p.File("another key that has 32 characters")
	otherRoles.Operators = nil
	wantSession(t, "after 7 hours", start(t, p.Config, deps(7*time.Hour)), cookie, true)
	wantSession(t, "after 9 hours", start(t, p.Config, deps(9*time.Hour)), cookie, false)
	wantSession(t, "other key", start(t, otherKey, deps(0)), cookie, false)
	wantSession(t, "other roles", start(t, otherRoles, deps(0)), cookie, false)
	wantSession(t, "cookie of a flow", s, callback(t, p, s, "/", nil).Cookies()[0].Value, false)
}

func TestLogoutReachesServersWithOtherClocks(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	slow, fast := deps(0), deps(time.Hour)
	fast.Metadata = slow.Metadata
	behind, ahead := start(t, p.Config, slow), start(t, p.Config, fast)
	cookie := ahead.StartSession(alice)
	ofBob := behind.StartSession(sso.Person{Subject: "id-2"})
	person, _ := behind.Session(cookie)
	if err := behind.LogOut(t.Context(), person); err != nil {
		t.Fatal(err)
	}
	wantSession(t, "after the logout", ahead, cookie, false)
	wantSession(t, "another person", ahead, ofBob, true)
	wantSession(t, "next login", ahead, behind.StartSession(alice), true)
}

func TestLogoutThatCannotBeStored(t *testing.T) {
	t.Parallel()
	d := deps(0)
	var err error
	if d.Metadata, err = metadata.Open(metadata.Options{InCluster: true}); err != nil { // It waits for controllers.
		t.Fatal(err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	s := start(t, testoidc.Start(t).Config, d)
	cookie := s.StartSession(alice)
	person, _ := s.Session(cookie)
	if err := s.LogOut(ended, person); err == nil {
		t.Error("LogOut reports no error")
	}
	wantSession(t, "at the same server", s, cookie, false)
	if entries := d.Metadata.Dump(); len(entries) > 0 {
		t.Errorf("stored %v", entries)
	}
}

func FuzzSession(f *testing.F) {
	s := start(f, testoidc.Start(f).Config, deps(0))
	cookie := s.StartSession(alice)
	f.Add("")
	f.Add(cookie)
	f.Add(cookie[:20])
	f.Fuzz(func(t *testing.T, cookie string) {
		if p, valid := s.Session(cookie); valid && (p.Name != alice.Name || p.Role != alice.Role) {
			t.Errorf("accepted %+v", p)
		}
	})
}
