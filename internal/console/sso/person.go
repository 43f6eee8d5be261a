// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"fmt"
	"slices"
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
}

// claims holds the decoded JSON of a token.
type claims map[string]any

// find returns the value of a claim, or nil. Dots in the path lead into nested objects, as in "realm_access.roles".
// A key may itself contain dots, as in "https://example.com/roles".
func (c claims) find(path string) any {
	if value, found := c[path]; found {
		return value
	}
	for i, r := range path {
		if nested, ok := c[path[:i]].(map[string]any); ok && r == '.' {
			if value := claims(nested).find(path[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

// valuesOf returns the strings of a claim that is a string or a list.
func valuesOf(claim any) (values []string) {
	switch claim := claim.(type) {
	case string:
		return []string{claim}
	case []any:
		for _, item := range claim {
			values = append(values, valuesOf(item)...)
		}
	}
	return values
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
	name, _ := all.find(c.NameClaim).(string)
	if name == "" {
		name = subject // the tokens of programs often have no name
	} else if !c.TrustAddresses && all.verificationOf(c.NameClaim) == unverified {
		return Person{}, notVerified(c.NameClaim)
	}
	if len(name) > maxNameBytes || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return Person{}, fmt.Errorf("the name must have at most %d bytes, and only printable characters", maxNameBytes)
	}
	role, err := c.roleOf(all)
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrNoRole, err)
	}
	return Person{Name: NamePrefix + name, Subject: subject, Role: role}, err
}

// roleOf returns the highest role that the claims give, or the reason why they give none.
func (c *Config) roleOf(all claims) (auth.Role, error) {
	claim := all.find(c.RolesClaim)
	if claim == nil {
		return auth.NoRole, fmt.Errorf("the provider has not sent the claim %s", c.RolesClaim)
	}
	values := valuesOf(claim)
	givenBy := map[auth.Role][]string{auth.Admin: c.Admins, auth.Operator: c.Operators, auth.Viewer: c.Viewers}
	for _, role := range []auth.Role{auth.Admin, auth.Operator, auth.Viewer} {
		i := slices.IndexFunc(values, func(value string) bool { return slices.Contains(givenBy[role], value) })
		if i < 0 {
			continue
		}
		if err := c.checkRoleAddress(all, values[i]); err != nil {
			return auth.NoRole, err
		}
		return role, nil
	}
	return auth.NoRole, fmt.Errorf("no value of the claim %s gives a role", c.RolesClaim)
}
