// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/goddard-mq/goddard/internal/access/auth"
)

// NamePrefix begins the name of every Person. The name of a local user cannot contain a colon, see auth.CheckName.
const NamePrefix = "oidc:"

const (
	maxNameBytes    = 190 // with NamePrefix, such a name fits into the audit log without being shortened
	maxSubjectBytes = 255 // the limit of OpenID Connect
)

// Person is somebody whom the provider has authenticated.
type Person struct {
	Name    string    `json:"name"`    // begins with NamePrefix
	Subject string    `json:"subject"` // the provider's permanent id of the person
	Role    auth.Role `json:"role"`
	Login   time.Time `json:"login"`   // when the session began; zero for a bearer token
	Expires time.Time `json:"expires"` // when the session or the token expires

	// Namespace is the only namespace in which Role applies, or "" if it applies to the cluster.
	Namespace string `json:"namespace,omitempty"`
}

// isComplete reports whether the claims have everything that personOf uses.
func (c *Config) isComplete(all claims) bool {
	if isAddress(c.RolesClaim) && !c.TrustAddresses && all.verificationOf(c.RolesClaim) == unstated {
		return false
	}
	return all.find(c.NameClaim) != nil && all.find(c.RolesClaim) != nil
}

// personOf returns the person that verified claims describe, with the highest role that they give.
func (c *Config) personOf(all claims) (Person, error) {
	subject, _ := all["sub"].(string)
	if subject == "" || len(subject) > maxSubjectBytes {
		return Person{}, fmt.Errorf("the claim sub must have 1 to %d bytes", maxSubjectBytes)
	}
	name := all.text(c.NameClaim)
	if name == "" {
		name = subject // the tokens of programs often have no name
	} else if !c.TrustAddresses && all.verificationOf(c.NameClaim) == unverified {
		return Person{}, notVerified(c.NameClaim)
	}
	if len(name) > maxNameBytes || strings.ContainsFunc(name, isUnprintable) {
		return Person{}, fmt.Errorf("the name must have at most %d bytes, and only printable characters: "+
			"choose another --oidc-name-claim; received %.60q", maxNameBytes, name)
	}
	given, err := c.grantOf(all)
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrNoRole, err)
	}
	return Person{Name: NamePrefix + name, Subject: subject, Role: given.role, Namespace: given.namespace}, err
}

// isUnprintable reports whether a name must not contain r. Names may contain all kinds of spaces, and the joiners that
// Persian and Indic scripts need. They must not break a line of the audit log, or change its direction.
func isUnprintable(r rune) bool { return !unicode.IsGraphic(r) && !unicode.Is(unicode.Join_Control, r) }
