// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"
)

// Config is the configuration of single sign-on. Each field is set by a flag --oidc-*, and errors name these flags.
// A Config contains no secret, only the paths of files.
//
// Two of the files hold secrets. The console authenticates itself to the provider with the client secret, and protects
// its cookies with the session key. If one secret served both purposes, anybody who can read the client secret at the
// provider could forge a session cookie for any person.
type Config struct {
	Issuer           string // the URL of the provider, exactly as in its tokens
	ClientID         string
	ClientSecretFile string
	SessionKeyFile   string
	ConsoleURL       string   // the address at which browsers open the console
	CAFile           string   // if empty, the provider is verified with the system's certificate authorities
	Audience         string   // the audience that bearer tokens must have; if empty, ClientID
	Scopes           []string // requested in addition to "openid"
	NameClaim        string
	RolesClaim       string
	SessionTime      time.Duration
	TrustAddresses   bool // accept email addresses and phone numbers that the provider has not verified

	// These lists hold the values of RolesClaim that give each role.
	Admins, Operators, Viewers []string
	// NamespaceRoles gives roles within one namespace. Each element has the form NAMESPACE:ROLE=VALUE.
	NamespaceRoles []string
}

const (
	minSessionTime     = time.Minute
	maxSessionTime     = 7 * 24 * time.Hour
	minSessionKeyBytes = 32
	maxFileBytes       = 1 << 20
)

// DefaultConfig returns the default values of the optional fields.
func DefaultConfig() Config {
	return Config{
		Scopes:      []string{"profile", "email"},
		NameClaim:   "preferred_username",
		RolesClaim:  "groups",
		SessionTime: 8 * time.Hour,
	}
}

// Validate returns an error if the configuration is incomplete or invalid. It reads no file.
func (c *Config) Validate() error {
	var missing []string
	require := func(flag, value string) {
		if value == "" {
			missing = append(missing, flag)
		}
	}
	roleValues := slices.Concat(c.Admins, c.Operators, c.Viewers)
	require("--oidc-issuer", c.Issuer)
	require("--oidc-client-id", c.ClientID)
	require("--oidc-client-secret-file", c.ClientSecretFile)
	require("--oidc-session-key-file", c.SessionKeyFile)
	require("--oidc-console-url", c.ConsoleURL)
	require("--oidc-name-claim", c.NameClaim)
	require("--oidc-roles-claim", c.RolesClaim)
	require("one of --oidc-admins, --oidc-operators, --oidc-viewers and --oidc-namespace-roles",
		strings.Join(slices.Concat(roleValues, c.NamespaceRoles), ""))
	switch {
	case len(missing) > 0:
		return fmt.Errorf("single sign-on also needs %s", strings.Join(missing, ", "))
	case slices.Contains(roleValues, ""):
		return errors.New("--oidc-admins, --oidc-operators or --oidc-viewers has an empty value: remove the extra comma")
	case c.SessionTime < minSessionTime || c.SessionTime > maxSessionTime:
		return fmt.Errorf("--oidc-session-time=%s: want 1m to 168h", c.SessionTime)
	}
	_, err := c.grants()
	return errors.Join(err, checkBaseURL("--oidc-issuer", c.Issuer), checkBaseURL("--oidc-console-url", c.ConsoleURL))
}

// checkBaseURL checks a URL to which paths are appended. The error does not quote the URL, which may hold a password.
func checkBaseURL(flag, text string) error {
	if !isProtected(text) || strings.ContainsAny(text, "?#; ") {
		return fmt.Errorf("%s: want https://HOST[:PORT][/PATH]; http:// is accepted only for a loopback address", flag)
	}
	return nil
}

// isProtected reports whether text is a URL without credentials whose traffic cannot be read on the network.
func isProtected(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	isLocal := ip.IsLoopback() || u.Hostname() == "localhost"
	return u.Scheme == "https" || (u.Scheme == "http" && isLocal)
}

// readFile returns the content of the file that a flag names, without surrounding white space. The error does not quote
// the path, because a user may have passed the secret itself by mistake.
func readFile(flag, path string) (string, error) {
	var content []byte
	f, err := os.Open(path)
	if err == nil {
		content, err = io.ReadAll(io.LimitReader(f, maxFileBytes+1))
		_ = f.Close()
	}
	if withPath, ok := errors.AsType[*fs.PathError](err); ok {
		err = withPath.Err
	}
	if err != nil {
		return "", fmt.Errorf("read the file of %s: %w", flag, err)
	}
	text := strings.TrimSpace(strings.TrimPrefix(string(content), "\ufeff"))
	if text == "" || len(content) > maxFileBytes {
		return "", fmt.Errorf("the file of %s is empty or larger than 1 MiB", flag)
	}
	return text, nil
}
