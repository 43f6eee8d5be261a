// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

// Errors that name the setting which a provider lacks, and the log of failed logins.

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	maxExcerptBytes      = 600
	maxFailuresPerMinute = 20
)

// excerpt returns the beginning of a decoded value as JSON.
func excerpt(value any) string {
	text, _ := json.Marshal(value) // the value was decoded from JSON
	if len(text) > maxExcerptBytes {
		return strings.ToValidUTF8(string(text[:maxExcerptBytes]), "") + "..."
	}
	return string(text)
}

// missingRolesClaim returns the error for claims without the roles claim. It lists only the names of the other claims,
// because their values may be private.
func (c *Config) missingRolesClaim(all claims) error {
	remedy := "add it to the token at the provider, or check --oidc-roles-claim and --oidc-scopes"
	switch {
	case all.find("_claim_names."+c.RolesClaim) != nil, c.RolesClaim == "groups" && all["hasgroups"] != nil:
		remedy = "the person has too many groups for a token (overage); in Entra ID, send only the groups assigned " +
			"to the application, or use app roles with --oidc-roles-claim roles"
	case strings.HasPrefix(c.RolesClaim, "realm_access."), strings.HasPrefix(c.RolesClaim, "resource_access."):
		remedy = "in Keycloak, assign a role, and turn on 'Add to ID token' in the mappers of the client scope roles"
	case strings.HasPrefix(c.RolesClaim, "urn:zitadel:"):
		remedy = "in Zitadel, assign a role, and turn on 'Assert Roles on Authentication' for the project"
	case strings.HasSuffix(c.Issuer, "/adfs"):
		remedy = "in AD FS, add a rule that issues the claim, permit the scope allatclaims, and add it to --oidc-scopes"
	}
	return fmt.Errorf("the provider has not sent the claim %s: %s; received the claims %s",
		c.RolesClaim, remedy, excerpt(all.names()))
}

// withRemedy adds a remedy to the error for an invalid token. The unverified header and payload only select the text.
func (p *provider) withRemedy(err error, header, payload claims, audience string) error {
	switch {
	case strings.HasPrefix(header.text("alg"), "HS"):
		return fmt.Errorf("%w: make the provider sign with a private key; in Authentik, select a 'Signing Key'", err)
	case payload.text("iss") != p.issuer:
		return fmt.Errorf("%w: check --oidc-issuer; in Entra ID, set requestedAccessTokenVersion to 2", err)
	case !slices.Contains(valuesOf(payload["aud"]), audience):
		return fmt.Errorf("%w: make the provider add the audience, in Keycloak with an 'Audience' mapper; "+
			"--oidc-audience sets the audience of bearer tokens", err)
	}
	return err
}

// failureLog logs at most maxFailuresPerMinute warnings a minute, because anybody can cause a failed login.
type failureLog struct {
	log *slog.Logger
	now func() time.Time

	mu     sync.Mutex
	minute int64 // in Unix time
	count  int   // the number of failures in that minute
}

func (f *failureLog) warn(message string, args ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if minute := f.now().Unix() / 60; minute != f.minute {
		f.minute, f.count = minute, 0
	}
	f.count++
	if f.count <= maxFailuresPerMinute {
		f.log.Warn(message, args...)
	}
}
