// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"context"
	"time"
)

const sessionPurpose = "session"

// StartSession returns the value of the session cookie for a person who has just logged in.
func (s *Service) StartSession(p Person) string {
	now := s.now()
	// The last logout may have been recorded by a server whose clock is ahead.
	p.Login = later(now, s.logouts.last(p.Subject).Add(time.Nanosecond))
	p.Expires = now.Add(s.cfg.SessionTime)
	return s.sealer.seal(sessionPurpose, p)
}

// Session returns the person of a session cookie, and whether the session is valid. It does not block.
func (s *Service) Session(cookie string) (Person, bool) {
	var p Person
	if !s.sealer.open(sessionPurpose, cookie, &p) || !s.Valid(p) {
		return Person{}, false
	}
	return p, true
}

// Valid reports whether the session or the token of a person is still valid. A logout does not affect bearer tokens.
func (s *Service) Valid(p Person) bool {
	return s.now().Before(p.Expires) && (p.Login.IsZero() || p.Login.After(s.logouts.last(p.Subject)))
}

// LogOut ends all sessions of a person, at all servers. After an error, only this process is sure to refuse them.
func (s *Service) LogOut(ctx context.Context, p Person) error {
	return s.logouts.add(ctx, p.Subject, later(s.now(), p.Login))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
