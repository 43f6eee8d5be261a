// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package plainlogin decides whether a server accepts a login that sends its secret itself, on a connection without TLS.
// These are the passwords, keys, tokens and sessions of HTTP, and Kafka's SASL PLAIN. A signed request does not contain
// its secret key, and is not concerned.
//
// The rules apply to clients on other machines, in a cluster with a CA:
//   - Pages of the console are redirected to HTTPS.
//   - A cluster that has had its CA from the start refuses plain logins.
//   - Any other cluster has clients that may depend on them. It accepts them, and reports a finding.
//
// The setting tls.server.allowPlainLogins replaces these rules, also at a server without a CA. RocketMQ has no counterpart.
package plainlogin

import (
	"errors"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/ca"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/admission"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// rule is what a server does with a plain login.
type rule int

const (
	allow  rule = iota
	report      // accepts it, and has a finding
	refuse
)

// Policy holds the rules of one server. Its methods do not block, and may be called concurrently.
type Policy struct {
	tls *tlsconfig.Endpoint
	ca  *ca.Service
	log *slog.Logger

	refused faultlog.Fault
	last    atomic.Pointer[login] // is the newest plain login under the rule report
}

type login struct {
	from netip.Addr
	at   time.Time
}

// New returns the Policy of a server.
func New(tls *tlsconfig.Endpoint, authority *ca.Service, log *slog.Logger) *Policy {
	return &Policy{tls: tls, ca: authority, log: log}
}

func (p *Policy) rule() rule {
	switch setting := p.tls.PlainLogins(); {
	case setting == tlsconfig.LoginsAllowed:
		return allow
	case setting == tlsconfig.LoginsRefused, p.tls.Mode() == tlsconfig.Enforcing, p.ca.FromTheStart():
		return refuse
	case p.ca.End().IsZero():
		return allow
	}
	return report
}

// ruleFor returns the rule for a plain connection that has arrived at the address server.
func (p *Policy) ruleFor(client, server netip.Addr) rule {
	if admission.IsLocal(client, server) {
		return allow
	}
	return p.rule()
}

// ErrRefused is returned for a login that needs TLS.
var ErrRefused = errors.New("this server accepts passwords and secret keys only with TLS: " +
	"turn it on in the client, or start the servers with tls.server.allowPlainLogins=true")

// Check returns ErrRefused if a client must not log in on a plain connection that has arrived at the address server.
// p may be nil.
func (p *Policy) Check(client, server netip.Addr) error {
	if p == nil {
		return nil
	}
	switch p.ruleFor(client, server) {
	case refuse:
		return ErrRefused
	case report:
		p.last.Store(&login{client, time.Now()})
	}
	return nil
}

// reportFor is how long a plain login is reported.
const reportFor = time.Hour

// Undecided reports whether the server accepts plain logins only because clients may depend on them. client is the
// address of the last one within reportFor, or "".
func (p *Policy) Undecided() (undecided bool, client string) {
	if p.rule() != report {
		return false, ""
	}
	if last := p.last.Load(); last != nil && time.Since(last.at) < reportFor {
		client = last.from.String()
	}
	return true, client
}
