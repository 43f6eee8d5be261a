// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"crypto/subtle"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/access/activity"
)

// Presented authenticates a caller that has sent its secret key itself, as with SASL PLAIN. The keys of servers do not
// count. It does nothing if name is "".
func (k *Check) Presented(name, key string) {
	if name == "" || k.login.User != "" {
		return
	}
	if a := k.rules.accounts.get([]byte(name)); a != nil && a.ofServers {
		k.failure = badSignature
		return
	}
	k.authenticate([]byte(name), func(s *secret) bool { return subtle.ConstantTimeCompare([]byte(s.text), []byte(key)) == 1 })
}

// HasSecret reports whether a text is a valid secret key of a user that may log in, and returns the value for Caller.KeyID. It is for HTTP,
// where a client sends the key instead of a signature. The keys of servers do not count. It records the use of the key. g may be nil.
func (g *Guard) HasSecret(name, key string, from netip.Addr) (keyID string, ok bool) {
	if g == nil || key == "" {
		return "", false
	}
	a := g.rules.Load().accounts.get([]byte(name))
	if a == nil || a.Disabled || a.ofServers {
		return "", false
	}
	for _, s := range a.secrets {
		if subtle.ConstantTimeCompare([]byte(s.text), []byte(key)) == 1 {
			s.actor.At(from).Add(activity.Login, nil, 0)
			return s.id, true
		}
	}
	return "", false
}
