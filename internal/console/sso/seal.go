// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
)

// maxCookieBytes limits the value of a cookie. Browsers store 4096 bytes, including the name.
const maxCookieBytes = 3800

// sealer encrypts and authenticates the values of cookies.
type sealer struct{ aead cipher.AEAD }

// newSealer derives a key from the session key, and from the settings that decide who gets which role. So a change of
// these settings ends all sessions, and two clusters that share a key file do not accept each other's sessions.
func newSealer(c *Config) (sealer, error) {
	secret, err := readFile("--oidc-session-key-file", c.SessionKeyFile)
	if err != nil {
		return sealer{}, err
	}
	if len(secret) < minSessionKeyBytes {
		return sealer{}, fmt.Errorf("the key in --oidc-session-key-file has fewer than %d characters: "+
			"create a key with 'goddard key create FILE'", minSessionKeyBytes)
	}
	settings := []any{c.Issuer, c.ClientID, c.ConsoleURL, c.RolesClaim, c.Admins, c.Operators, c.Viewers}
	if c.TrustAddresses || isAddress(c.RolesClaim) {
		settings = append(settings, fmt.Sprint(c.TrustAddresses))
	}
	if len(c.NamespaceRoles) > 0 {
		settings = append(settings, c.NamespaceRoles)
	}
	key, err := hkdf.Key(sha256.New, []byte(secret), nil, fmt.Sprintf("goddard cookies %q", settings), 32)
	if err != nil {
		return sealer{}, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return sealer{}, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return sealer{aead}, err
}

// seal returns v as the value of a cookie. The value can be opened only with the same purpose.
func (s sealer) seal(purpose string, v any) string {
	plain, _ := json.Marshal(v) // flows and persons consist of strings and current times
	return base64.RawURLEncoding.EncodeToString(s.aead.Seal(nil, nil, plain, []byte(purpose)))
}

// open decodes a result of seal into v. It returns false for any other text.
func (s sealer) open(purpose, text string, v any) bool {
	if len(text) > maxCookieBytes {
		return false
	}
	sealed, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return false
	}
	plain, err := s.aead.Open(nil, nil, sealed, []byte(purpose))
	return err == nil && json.Unmarshal(plain, v) == nil
}
