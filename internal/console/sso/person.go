// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"errors"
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

// hasAny reports whether a claim is one of the wanted strings, or is a list that contains one of them.
func (c claims) hasAny(path string, wanted []string) bool {
	value := c.find(path)
	list, isList := value.([]any)
	if !isList {
		list = []any{value}
	}
	return slices.ContainsFunc(list, func(item any) bool {
		text, isText := item.(string)
		return isText && slices.Contains(wanted, text)
	})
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
	} else if c.NameClaim == "email" && fmt.Sprint(all["email_verified"]) == "false" {
		return Person{}, errors.New("the provider has not verified the email address")
	}
	if len(name) > maxNameBytes || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return Person{}, fmt.Errorf("the name must have at most %d bytes, and only printable characters", maxNameBytes)
	}
	p := Person{Name: NamePrefix + name, Subject: subject}
	switch {
	case all.hasAny(c.RolesClaim, c.Admins):
		p.Role = auth.Admin
	case all.hasAny(c.RolesClaim, c.Operators):
		p.Role = auth.Operator
	case all.hasAny(c.RolesClaim, c.Viewers):
		p.Role = auth.Viewer
	case all.find(c.RolesClaim) == nil:
		return p, fmt.Errorf("%w: the provider has not sent the claim %s", ErrNoRole, c.RolesClaim)
	default:
		return p, fmt.Errorf("%w: no value of the claim %s gives a role", ErrNoRole, c.RolesClaim)
	}
	return p, nil
}
