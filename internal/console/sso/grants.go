// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
)

// grant is the role that one value of the roles claim gives.
type grant struct {
	value     string
	role      auth.Role
	namespace string // "" for a role in the whole cluster
}

// parseGrant parses an element of Config.NamespaceRoles. The value comes last, because it may contain ":" and "=".
func parseGrant(text string) (grant, error) {
	target, value, _ := strings.Cut(text, "=")
	name, roleName, _ := strings.Cut(target, ":")
	role, err := auth.ParseRole(roleName)
	if err != nil || role == auth.NoRole || value == "" || namespace.Check(name) != nil {
		return grant{}, fmt.Errorf("--oidc-namespace-roles has %.100q: want NAMESPACE:ROLE=GROUP, such as "+
			"test:operator=team-a, with the role viewer, operator or admin", text)
	}
	return grant{value, role, name}, nil
}

// grants returns the grants for the cluster, followed by those for namespaces in the order of the configuration.
func (c *Config) grants() (all []grant, err error) {
	add := func(role auth.Role, values []string) {
		for _, value := range values {
			all = append(all, grant{value: value, role: role})
		}
	}
	add(auth.Admin, c.Admins)
	add(auth.Operator, c.Operators)
	add(auth.Viewer, c.Viewers)
	for _, text := range c.NamespaceRoles {
		g, err := parseGrant(text)
		if err != nil {
			return nil, err
		}
		all = append(all, g)
	}
	return all, nil
}

// grantOf returns the role that the claims give, or the reason why they give none. The first matching grant selects the
// cluster or a namespace, and the highest matching role there counts.
func (c *Config) grantOf(all claims) (grant, error) {
	claim := all.find(c.RolesClaim)
	if claim == nil {
		return grant{}, c.missingRolesClaim(all)
	}
	grants, err := c.grants()
	if err != nil {
		return grant{}, err
	}
	values := valuesOf(claim)
	grants = slices.DeleteFunc(grants, func(g grant) bool { return !slices.Contains(values, g.value) })
	if len(grants) == 0 {
		return grant{}, fmt.Errorf("no value of the claim %s gives a role: check --oidc-admins, --oidc-operators, "+
			"--oidc-viewers and --oidc-namespace-roles; received %s", c.RolesClaim, excerpt(claim))
	}
	best := grants[0]
	for _, g := range grants {
		if g.namespace == best.namespace && !best.role.Includes(g.role) {
			best = g
		}
	}
	if err := c.checkRoleAddress(all, best.value); err != nil {
		return grant{}, err
	}
	return best, nil
}
