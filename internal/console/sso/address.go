// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

// At many providers, people can enter any email address or phone number. Such an address identifies a person only
// after the provider has verified it.

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// verifiedBy maps each standard claim with an address to the claims that say whether the address is verified.
// Casdoor sends emailVerified, and Microsoft Entra ID sends xms_edov.
var verifiedBy = map[string][]string{
	"email":        {"email_verified", "emailVerified", "xms_edov"},
	"phone_number": {"phone_number_verified"},
}

// verification is what a provider says about an address.
type verification int

const (
	unstated verification = iota
	verified
	unverified
)

// verificationClaims returns the claims that can verify the claim at path, or nil if that claim is no address. They
// have the same prefix as the path, such as "user." or "https://example.com/".
func verificationClaims(path string) (paths []string) {
	start := strings.LastIndexAny(path, "./:") + 1
	for _, name := range verifiedBy[path[start:]] {
		paths = append(paths, path[:start]+name)
	}
	return paths
}

func isAddress(path string) bool { return verificationClaims(path) != nil }

// verificationOf returns what the claims say about the address at path. Some providers send a Boolean as a string.
func (c claims) verificationOf(path string) verification {
	result := unstated
	for _, name := range verificationClaims(path) {
		value := c.find(name)
		if value == nil {
			continue
		}
		if text := strings.ToLower(fmt.Sprint(value)); text != "true" && text != "1" {
			return unverified
		}
		result = verified
	}
	return result
}

// checkRoleAddress returns an error if value, which would give a role, is an address that may belong to somebody else.
func (c *Config) checkRoleAddress(all claims, value string) error {
	if c.TrustAddresses {
		return nil
	}
	if isAddress(c.RolesClaim) && all.verificationOf(c.RolesClaim) != verified {
		return notVerified(c.RolesClaim)
	}
	// A provider may copy the address into another claim, such as preferred_username.
	for path := range verifiedBy {
		if strings.EqualFold(all.text(path), value) && all.verificationOf(path) == unverified {
			return notVerified(path)
		}
	}
	return nil
}

func notVerified(path string) error {
	return fmt.Errorf("the provider has not verified the claim %s: make the provider send %s as true, or set "+
		"--oidc-trust-addresses if people cannot change their own address", path, verificationClaims(path)[0])
}

// merge returns the claims of an ID token, with the missing ones taken from UserInfo. If the two sources have different
// addresses, the verification of one address is not applied to the other.
func merge(token, info claims) claims {
	merged := maps.Clone(info)
	maps.Copy(merged, token)
	for _, path := range slices.Collect(maps.Keys(merged)) {
		if !isAddress(path) || reflect.DeepEqual(token[path], info[path]) {
			continue
		}
		source := token
		if token[path] == nil {
			source = info
		}
		for _, name := range verificationClaims(path) {
			merged[name] = source[name]
		}
	}
	return merged
}
