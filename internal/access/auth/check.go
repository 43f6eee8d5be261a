// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Caller is who has made a request. The caller of a forwarded request is the client, not the server that forwarded it.
type Caller struct {
	Addr   netip.AddrPort
	HasKey bool   // has presented the cluster key
	User   string // who has been authenticated; "": nobody
	KeyID  string // identifies the key with which User has logged in, for the record of activity; "": none
	// Relayed is set if Addr is that of a server that has forwarded the request, and that of the client is not known.
	Relayed bool
}

// source returns the address that rules are compared with. It is invalid if it is not known.
func (c *Caller) source() netip.Addr {
	if c.Relayed {
		return netip.Addr{}
	}
	return c.Addr.Addr()
}

// login is a caller, and how its user was authenticated.
type login struct {
	Caller
	secret    string // with which it has signed; "": it has not
	byAddress bool   // see User.Trusted
}

// Check is the check of one request. Call Guard.Begin, authenticate the caller, name all rights that the request needs, then call End. The
// first refusal is the result. A Check allocates only to refuse, and to remember a right for the first time.
type Check struct {
	guard   *Guard
	rules   *rules
	request string
	login   login
	account *account // nil: the caller is not authenticated
	failure string   // why not
	loading bool     // the guard was loading its users when the check began
	keyless bool     // the caller has named a user that does not exist, or that has no key
	free    bool     // the caller needs no right
	holder  *holder  // nil: the request does not last
	refusal *Refusal
	always  bool   // the refusal also counts in log-only mode
	member  []byte // see AsMember
	scratch []byte

	// The following fields describe a refusal, see noteMember.
	named    string // the user that an unauthenticated caller has named
	group    string
	consumes bool // the caller lacks the right Sub
}

var checks = sync.Pool{New: func() any { return new(Check) }}

// Begin starts the check of a request with a name. If c.User is set, the caller is authenticated already.
func (g *Guard) Begin(c Caller, request string) *Check {
	k := checks.Get().(*Check)
	k.loading = g.loading.Load() // before the rules, because the last users are added before the loading ends
	k.guard, k.rules, k.request = g, g.rules.Load(), request
	k.identify(login{Caller: c})
	return k
}

// The texts are those of RocketMQ 5.
const (
	noUser       = string(protocol.ErrUnsigned) + "."
	badSignature = string(protocol.ErrBadSignature) + "."
)

// identify looks up the user of a login. The login may have been made with older rules.
func (k *Check) identify(l login) {
	k.login, k.failure = l, noUser
	if k.free = l.HasKey || len(k.rules.trusted) > 0 && !l.Relayed && k.rules.trusted.has(l.source()); l.User == "" {
		return
	}
	a := k.lookUp([]byte(l.User))
	switch {
	case a == nil:
	case l.secret != "" && a.secret(l.secret) == nil, l.byAddress && !a.trusted.has(l.source()):
		k.failure = badSignature
	default:
		k.accept(a)
	}
}

// secret returns a valid key of the account, or nil. a may be nil.
func (a *account) secret(text string) *secret {
	if a == nil {
		return nil
	}
	for _, s := range a.secrets {
		if s.text == text {
			return s
		}
	}
	return nil
}

// lookUp returns an account that may log in, or nil.
func (k *Check) lookUp(name []byte) *account {
	switch a := k.rules.accounts.get(name); {
	case a == nil:
		k.named = shown(name)
		k.failure = string(protocol.UnknownUser(k.named)) + "."
		k.keyless = true
	case a.Disabled:
		k.named = a.Name
		k.failure = fmt.Sprintf("User:%s is disabled.", a.Name)
	default:
		return a
	}
	return nil
}

// shown returns the beginning of a name that a caller has sent.
func shown(name []byte) string {
	return strings.ToValidUTF8(string(name[:min(len(name), maxName)]), "?")
}

func (k *Check) accept(a *account) {
	k.account, k.login.User = a, a.Name
	k.free = k.free || a.Role == Admin
}

// logIn accepts a caller that has just proved who it is, and records that.
func (k *Check) logIn(a *account) {
	k.accept(a)
	k.Actor().Add(activity.Login, nil, 0)
}

// Signed authenticates a request of the remoting protocol. It does nothing if the caller is authenticated already, or if the request has
// no access key.
func (k *Check) Signed(fields header.Fields, body []byte) {
	name, _ := fields.Get(protocol.FieldAccessKey)
	if len(name) == 0 || k.login.User != "" {
		return
	}
	signature, _ := fields.Get(protocol.FieldSignature)
	k.authenticate(name, func(s *secret) bool { return s.signs(fields, body, signature) })
}

// SignedCall authenticates a gRPC call by its headers authorization and x-mq-date-time. The time is not compared with the clock: several
// clients send their local time as UTC.
func (k *Check) SignedCall(authorization, dateTime string) {
	var name, signature string
	_, parts, _ := strings.Cut(authorization, " ")
	for part := range strings.SplitSeq(parts, ",") {
		switch key, value, _ := strings.Cut(strings.TrimSpace(part), "="); key {
		case "Credential":
			name, _, _ = strings.Cut(value, "/")
		case "Signature":
			signature = value
		}
	}
	if name == "" || k.login.User != "" {
		return
	}
	sum, err := hex.DecodeString(signature)
	k.authenticate([]byte(name), func(s *secret) bool { return err == nil && dateTime != "" && s.signsText(dateTime, sum) })
}

func (k *Check) authenticate(name []byte, signedWith func(*secret) bool) {
	a := k.lookUp(name)
	if a == nil {
		return
	}
	for _, s := range a.secrets {
		if signedWith(s) {
			k.login.secret, k.login.KeyID = s.text, s.id
			k.logIn(a)
			return
		}
	}
	if k.login.byAddress = !k.login.Relayed && a.trusted.has(k.login.source()); k.login.byAddress {
		k.logIn(a)
		return
	}
	k.failure = badSignature
	k.named = a.Name
	k.keyless = len(a.secrets) == 0
}

// Certified authenticates the user of a client certificate, unless the request has named a user. name may be "".
func (k *Check) Certified(name string) {
	if name == "" || k.login.User != "" || k.failure != noUser {
		return
	}
	if a := k.lookUp([]byte(name)); a != nil && a.ofServers {
		k.failure = string(protocol.UnknownUser(a.Name)) + ". The name is reserved for servers, and no certificate stands for it."
	} else if a != nil {
		k.logIn(a)
	}
}

// User returns who has been authenticated, or "".
func (k *Check) User() string {
	if k.account == nil {
		return ""
	}
	return k.account.Name
}

// Settled reports whether the result no longer depends on the names in the request.
func (k *Check) Settled() bool { return k.refusal != nil || k.free && k.holder == nil }

// Known requires an authenticated caller.
func (k *Check) Known() {
	if k.account != nil || k.free || k.refusal != nil {
		return
	}
	k.refuse(k.failure, "", "")
	if k.failure == badSignature && k.login.User == "" {
		k.refusal.Claimed = k.named
	}
}

// Need requires one of the actions on a resource. An empty name means all resources of the kind.
func (k *Check) Need(actions Actions, kind Kind, name []byte) {
	if k.Known(); k.refusal != nil {
		return
	}
	if kind == Cluster {
		name = *k.guard.cluster.Load()
	}
	if k.holder != nil {
		k.scratch = append(k.scratch[:0], byte(actions), byte(kind), byte(len(k.member)))
		k.scratch = append(append(k.scratch, k.member...), name...)
	}
	if !k.free && !k.guard.cfg.NoAuthorization {
		r, about := k.guard.decide(k.account, need{kind: kind, name: name}, k.member, actions, k.login.source())
		if r.allows() && k.escapes(kind, about) {
			r = nil
		}
		if !r.allows() {
			k.deny(about.resource(), actions, r)
			k.consumes = actions == Sub
			if kind == Group {
				k.OfMember(string(name))
			}
			return
		}
	}
	if kind == Group && actions == Sub && k.account != nil {
		k.guard.members.read(k.account.Name, name)
	}
	if k.holder != nil && !k.login.HasKey && k.login.User != ServerUser { // these rights never end
		k.holder.remember(k.login, k.scratch)
	}
}

// Message requires one of the actions on the topic to which a stored message was first sent.
func (k *Check) Message(actions Actions, r *message.Record) {
	topic := r.Topic
	if holdsOthers(topic) {
		if sentTo, _ := message.FindProperty(r.Properties, message.PropRealTopic); len(sentTo) > 0 {
			topic = sentTo
		}
	}
	if hasPrefix(topic, protocol.RetryPrefix) || hasPrefix(topic, protocol.DeadLetterPrefix) {
		if first, _ := message.FindProperty(r.Properties, message.PropRetryTopic); len(first) > 0 {
			topic = first
		}
	}
	k.Need(actions, Topic, topic)
}

// Server requires the rights of a server: the cluster key, a trusted address or the role admin.
func (k *Check) Server() {
	if k.Known(); k.refusal == nil && !k.free {
		k.deny(Resource{Kind: Cluster, Name: string(*k.guard.cluster.Load())}, All, nil)
		k.refusal.Role = Admin
		k.refusal.Reason += " " + string(protocol.ErrNeedsAdmin)
	}
}

// Administrator is Server for requests about users. These are also refused in log-only mode: they return secret keys, and their changes
// outlast that mode.
func (k *Check) Administrator() {
	k.Server()
	k.always = true
}

func (k *Check) deny(about Resource, actions Actions, r *rule) {
	why := "no matched policies."
	if r != nil {
		why = "the decision is deny."
	}
	if name := k.account.namespace; name != "" {
		why += fmt.Sprintf(" %s %s.", ErrConfined, name)
	}
	resource := strings.ToValidUTF8(about.String(), "?")
	k.refuse(fmt.Sprintf("User:%s %s %s from %s, %s", k.account.Name, protocol.ErrNoRight, resource, k.login.Addr.Addr().Unmap(), why),
		resource, strings.Join(actions.Names(), " or "))
}

func (k *Check) refuse(reason, resource, action string) {
	k.refusal = &Refusal{User: k.User(), Addr: k.login.Addr, Request: k.request, Resource: resource, Action: action, Reason: reason}
}

// End returns an error with NO_PERMISSION if the request is refused, and reports the refusal. While the guard loads
// its users, End returns ErrLoading instead for an unknown user. k must not be used afterwards.
func (k *Check) End() error {
	if k.holder != nil {
		k.guard.admitted(k)
	}
	g, r, always := k.guard, k.refusal, k.always
	tooEarly := k.loading && k.keyless
	if r != nil && !g.cfg.LogOnly && !tooEarly {
		k.noteMember()
	}
	k.release()
	if r == nil {
		return nil
	}
	r.LogOnly = g.cfg.LogOnly && !always
	if tooEarly && !r.LogOnly {
		return ErrLoading
	}
	if g.report(r); r.LogOnly {
		return nil
	}
	return &protocol.Error{Code: protocol.NoPermission, Remark: r.Reason}
}

// Passes is End for a question that is no request: it reports nothing.
func (k *Check) Passes() bool {
	ok := k.refusal == nil || k.guard.cfg.LogOnly && !k.always
	k.release()
	return ok
}

func (k *Check) release() {
	scratch := k.scratch[:0]
	if cap(scratch) > maxKeptContent {
		scratch = nil
	}
	*k = Check{scratch: scratch}
	checks.Put(k)
}

// May reports whether an authenticated caller may do one of the actions with a resource. g may be nil: then everybody may.
func (g *Guard) May(c Caller, actions Actions, kind Kind, name string) bool {
	if g == nil {
		return true
	}
	k := g.Begin(c, "")
	k.Need(actions, kind, []byte(name))
	return k.Passes()
}

// Unrestricted reports whether an authenticated caller has all rights. g may be nil.
func (g *Guard) Unrestricted(c Caller) bool {
	if g == nil {
		return true
	}
	k := g.Begin(c, "")
	defer k.release()
	return k.free
}
