// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// Settings holds the settings as they are written. All are texts, because servers of earlier releases start with values that are not
// valid, and Open decides which of those are errors. The zero value has the defaults.
type Settings struct {
	File string `rmq:"tls.config.file,fixed"`

	Mode       string `rmq:"tls.server.mode,fixed"`
	TestMode   string `rmq:"tls.test.mode.enable,fixed"`
	ServerCert string `rmq:"tls.server.certPath,fixed"`
	ServerKey  string `rmq:"tls.server.keyPath,fixed"`
	ServerPass string `rmq:"tls.server.keyPassword,fixed"`
	Names      string `rmq:"tls.server.extraNames,fixed"`       // Goddard's own
	AllowPlain string `rmq:"tls.server.allowPlainLogins,fixed"` // Goddard's own

	ClientAuth  string `rmq:"tls.server.need.client.auth,fixed"`
	AuthClient  string `rmq:"tls.server.authClient,fixed"`
	ServerTrust string `rmq:"tls.server.trustCertPath,fixed"`
	UserFrom    string `rmq:"tls.server.userFrom,fixed"` // Goddard's own

	Enable      string `rmq:"tls.enable,fixed"`
	UseTLS      string `rmq:"useTLS,fixed"` // the same in a broker's file
	AuthServer  string `rmq:"tls.client.authServer,fixed"`
	ClientTrust string `rmq:"tls.client.trustCertPath,fixed"`
	ServerName  string `rmq:"tls.client.serverName,fixed"` // Goddard's own
	ClientCert  string `rmq:"tls.client.certPath,fixed"`
	ClientKey   string `rmq:"tls.client.keyPath,fixed"`
	ClientPass  string `rmq:"tls.client.keyPassword,fixed"`
}

// ExtraNames returns the further names and addresses for the certificate from the cluster's CA.
func (s *Settings) ExtraNames() []string {
	return strings.FieldsFunc(word(s.Names), func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) })
}

// Mode is which connections a port accepts.
type Mode string

// Values of tls.server.mode.
const (
	Permissive Mode = "permissive" // with and without TLS
	Enforcing  Mode = "enforcing"  // only with TLS
	Disabled   Mode = "disabled"   // only without TLS
)

// PlainLogins says whether passwords and secret keys may cross the network without TLS.
type PlainLogins string

// Values of tls.server.allowPlainLogins.
const (
	LoginsUnset   PlainLogins = "" // see package plainlogin
	LoginsAllowed PlainLogins = "true"
	LoginsRefused PlainLogins = "false"
)

// Values of tls.server.need.client.auth.
const (
	noCertificate       = "none"
	optionalCertificate = "optional"
	requiredCertificate = "require"
)

// Values of tls.server.userFrom.
const (
	noUser         = "none"
	fromCommonName = "commonName"
	fromDNSName    = "dnsName"
	fromEmail      = "email"
)

// policy is what Settings ask for.
type policy struct {
	mode       Mode
	logins     PlainLogins
	clientAuth string
	authClient bool
	userFrom   string
	dials      bool // connections to other servers use TLS
	authServer bool
}

// policy parses the settings. A value that is not valid has its default in the result.
func (s *Settings) policy() (policy, error) {
	var faults []error
	oneOf := func(key, value string, allowed ...string) string {
		text := word(value)
		i := slices.IndexFunc(allowed, func(a string) bool { return strings.EqualFold(a, text) })
		if i < 0 && text != "" {
			faults = append(faults, fmt.Errorf("%s=%s: want one of %s", key, value, strings.Join(allowed, ", ")))
		}
		return allowed[max(i, 0)]
	}
	isSet := func(key, value string) bool { return oneOf(key, value, "false", "true") == "true" }
	implied := func(key, value string, is bool) bool { return isSet(key, value) || (is && word(value) == "") }
	p := policy{
		mode:       Mode(oneOf("tls.server.mode", s.Mode, string(Permissive), string(Enforcing), string(Disabled))),
		clientAuth: oneOf("tls.server.need.client.auth", s.ClientAuth, noCertificate, optionalCertificate, requiredCertificate),
		userFrom:   oneOf("tls.server.userFrom", s.UserFrom, noUser, fromCommonName, fromDNSName, fromEmail),
	}
	if word(s.AllowPlain) != "" {
		p.logins = PlainLogins(oneOf("tls.server.allowPlainLogins", s.AllowPlain, string(LoginsRefused), string(LoginsAllowed)))
	} else if p.mode == Disabled {
		p.logins = LoginsAllowed
	}
	// A setting that is left out must not undo the protection that another one asks for.
	required := p.clientAuth == requiredCertificate
	if required && word(s.Mode) == "" {
		p.mode = Enforcing
	}
	hasAuthorities := p.clientAuth == optionalCertificate && s.ServerTrust != ""
	p.authClient = implied("tls.server.authClient", s.AuthClient, required || hasAuthorities)
	enable, use := isSet("tls.enable", s.Enable), isSet("useTLS", s.UseTLS)
	if p.dials = enable || use || p.mode == Enforcing; p.dials {
		p.authServer = implied("tls.client.authServer", s.AuthServer, s.ClientTrust != "")
	}
	for _, name := range s.ExtraNames() {
		if _, ok := certificateName(name); !ok {
			faults = append(faults, fmt.Errorf("tls.server.extraNames: %.100q is no host name in ASCII, and no IP address", name))
		}
	}
	asks := p.clientAuth != noCertificate
	switch {
	case p.mode == Disabled && required:
		faults = append(faults, errors.New("tls.server.need.client.auth=require needs TLS, but tls.server.mode is disabled"))
	case p.mode == Disabled && p.logins == LoginsRefused:
		faults = append(faults, errors.New("tls.server.allowPlainLogins=false needs TLS, but tls.server.mode is disabled"))
	case p.userFrom != noUser && !(asks && p.authClient):
		faults = append(faults, errors.New("tls.server.userFrom needs verified certificates: set tls.server.authClient=true, and "+
			"tls.server.need.client.auth to optional or require"))
	case asks && p.authClient && s.ServerTrust == "":
		faults = append(faults, errors.New("checking client certificates needs tls.server.trustCertPath: the authorities that sign the certificates of clients"))
	}
	return p, errors.Join(faults...)
}

// word returns a value without a comment behind it.
func word(value string) string {
	value, _, _ = strings.Cut(value, "#")
	value, _, _ = strings.Cut(value, "//")
	return strings.TrimSpace(value)
}

// protections returns the settings that ask for protection, as KEY=VALUE.
func (s *Settings) protections() []string {
	var list []string
	add := func(key, value string, harmless ...string) {
		if text := strings.ToLower(word(value)); text != "" && !slices.Contains(harmless, text) {
			list = append(list, key+"="+value)
		}
	}
	add("tls.config.file", s.File)
	add("tls.server.mode", s.Mode, string(Permissive), string(Disabled))
	add("tls.server.need.client.auth", s.ClientAuth, noCertificate, optionalCertificate)
	add("tls.server.authClient", s.AuthClient, "false")
	add("tls.server.userFrom", s.UserFrom, noUser)
	add("tls.server.allowPlainLogins", s.AllowPlain, string(LoginsAllowed))
	add("tls.enable", s.Enable, "false")
	add("useTLS", s.UseTLS, "false")
	return list
}

// doubts returns a sentence for each setting that protects less than it seems to. See Config for expectsIssuer.
func (s *Settings) doubts(p policy, expectsIssuer bool) []string {
	var list []string
	add := func(is bool, text string) {
		if is {
			list = append(list, text)
		}
	}
	asks := p.clientAuth != noCertificate
	add(asks && !p.authClient, "any certificate of a client is accepted, whoever has signed it: set tls.server.authClient=true and tls.server.trustCertPath")
	add(!asks && p.authClient, "tls.server.authClient=true has no effect: clients are not asked for certificates without tls.server.need.client.auth")
	add(p.mode == Permissive && p.clientAuth == requiredCertificate,
		"clients without a certificate can still connect without TLS: set tls.server.mode=enforcing")
	add(p.mode == Enforcing && s.ServerCert == "" && !expectsIssuer,
		"clients cannot verify this server, because its certificate is generated: set tls.server.certPath and tls.server.keyPath")
	add(s.Names != "" && s.ServerCert != "", "tls.server.extraNames has no effect: tls.server.certPath is used")
	add(strings.EqualFold(word(s.TestMode), "true") && s.ServerCert != "", "tls.test.mode.enable=true has no effect: tls.server.certPath is used")
	add(p.mode == Enforcing && strings.EqualFold(word(s.Enable), "false"),
		"tls.enable=false has no effect: with tls.server.mode=enforcing, this server connects to others with TLS")
	add(p.dials && !p.authServer && s.ClientTrust+s.ServerName != "",
		"the certificates of other servers are not verified: tls.client.trustCertPath and tls.client.serverName need tls.client.authServer=true")
	add(!p.dials && s.ClientCert+s.ClientTrust+s.ServerName != "", "the settings tls.client.* have no effect without tls.enable=true")
	return list
}
