// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

// Single sign-on is configured by flags, not by settings. So no request can read or change its configuration.

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

const ssoFlagPrefix = "oidc-"

// addSSO adds the flags of single sign-on.
func (f *serverFlags) addSSO(flags *pflag.FlagSet) {
	f.sso = node.DefaultSSOConfig()
	c := &f.sso
	flags.StringVar(&c.Issuer, "oidc-issuer", "",
		"`URL` of the OpenID Connect provider for single sign-on to the console")
	flags.StringVar(&c.ClientID, "oidc-client-id", "", "client `ID` of the console at the provider")
	flags.StringVar(&c.ClientSecretFile, "oidc-client-secret-file", "", "`file` with the client secret")
	flags.StringVar(&c.SessionKeyFile, "oidc-session-key-file", "",
		"`file` with a random key that protects the session cookies; use the same key on all servers")
	flags.StringVar(&c.ConsoleURL, "oidc-console-url", "",
		"`URL` at which browsers open the console; register URL/login/oidc/callback at the provider")
	flags.StringVar(&c.RolesClaim, "oidc-roles-claim", c.RolesClaim,
		"`claim` that decides a person's role; dots lead to a nested claim, as in realm_access.roles")
	flags.StringSliceVar(&c.Admins, "oidc-admins", nil, "`values` of the roles claim that give the role admin")
	flags.StringSliceVar(&c.Operators, "oidc-operators", nil, "`values` of the roles claim that give the role operator")
	flags.StringSliceVar(&c.Viewers, "oidc-viewers", nil, "`values` of the roles claim that give the role viewer")
	flags.StringSliceVar(&c.NamespaceRoles, "oidc-namespace-roles", nil,
		"`roles` within one namespace, each as NAMESPACE:ROLE=VALUE with a value of the roles claim")
	flags.StringVar(&c.NameClaim, "oidc-name-claim", c.NameClaim, "`claim` with a person's name for the audit log")
	flags.BoolVar(&c.TrustAddresses, "oidc-trust-addresses", false,
		"accept unverified email addresses and phone numbers; safe only if people cannot change their own")
	flags.StringSliceVar(&c.Scopes, "oidc-scopes", c.Scopes, "`scopes` to request in addition to openid")
	flags.StringVar(&c.Audience, "oidc-audience", "",
		"`audience` that bearer tokens for the API must have (default: the client ID)")
	flags.StringVar(&c.CAFile, "oidc-ca-file", "",
		"`file` with the certificate authorities of the provider (default: those of the system)")
	flags.DurationVar(&c.SessionTime, "oidc-session-time", c.SessionTime,
		"`time` after which a person must log in at the provider again")
}

// setSSO turns single sign-on on if any of its flags is set. It returns an error if the flags are incomplete, or if
// one of their environment variables is misspelled.
func (f *serverFlags) setSSO(s *settings, flags *pflag.FlagSet, environ []string) error {
	variables := slices.DeleteFunc(slices.Clone(environ), func(variable string) bool {
		return !strings.HasPrefix(variable, config.EnvName(ssoFlagPrefix))
	})
	if unknown := config.UnknownVariables(variables, nil, slices.Concat(f.envNames, f.ignored)); len(unknown) > 0 {
		return command.Usagef("environment variable %s belongs to none of the flags --oidc-*, which --help lists: "+
			"correct its name, or remove it", unknown[0].Key)
	}
	wanted := false
	flags.Visit(func(flag *pflag.Flag) { wanted = wanted || strings.HasPrefix(flag.Name, ssoFlagPrefix) })
	if !wanted {
		return nil
	}
	if s.node.Console == nil || f.httpListen == "" {
		return command.Usagef("single sign-on needs the console: turn the console on, or remove the flags --oidc-*")
	}
	if err := f.sso.Validate(); err != nil {
		return command.Usagef("%v", err)
	}
	s.node.Console.SSO = &f.sso
	return nil
}
