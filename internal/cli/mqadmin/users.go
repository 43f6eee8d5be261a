// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

// The commands for the users and the ACLs of RocketMQ 5.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var (
	usernameOption   = option{short: "u", long: "username", about: "name of the user, which is its access key"}
	passwordOption   = option{short: "p", long: "password", about: "secret key"}
	userTypeOption   = option{short: "t", long: "userType", about: "Super or Normal"}
	subjectOption    = option{short: "s", long: "subject", about: "User:NAME"}
	fromBrokerOption = option{short: "f", long: "fromBroker", about: "address of the broker to copy from", required: true}
	toBrokerOption   = option{short: "t", long: "toBroker", about: "address of the broker to copy to", required: true}
	entryOptions     = []option{
		brokerOption, clusterOption, required(subjectOption),
		{short: "r", long: "resources", about: "resources, separated by commas: Topic:orders,Group:billing*", required: true},
		{short: "a", long: "actions", about: "actions, separated by commas: Pub, Sub, Create, Update, Delete, Get, List, All", required: true},
		{short: "i", long: "sourceIp", about: "addresses or networks of the clients, separated by commas"},
		{short: "d", long: "decision", about: "Allow or Deny", required: true},
	}
)

var userCommands = []command{
	{"createUser", "Create a user.", []option{brokerOption, clusterOption, required(usernameOption), required(passwordOption), userTypeOption}, createUser},
	{"updateUser", "Change the secret key, the type or the status of a user.", []option{
		brokerOption, clusterOption, required(usernameOption), passwordOption, userTypeOption, {short: "s", long: "userStatus", about: "enable or disable"},
	}, updateUser},
	{"deleteUser", "Delete a user and its ACL.", []option{brokerOption, clusterOption, required(usernameOption)}, deleteUser},
	{"getUser", "Show a user, with its secret key.", []option{brokerOption, clusterOption, required(usernameOption)}, getUser},
	{"listUser", "List the users, with their secret keys.", []option{brokerOption, clusterOption, {short: "f", long: "filter", about: "part of the name"}}, listUser},
	{"copyUser", "Copy users from one broker to another.", []option{
		fromBrokerOption, toBrokerOption, {short: "u", long: "usernames", about: "names, separated by commas; default: all"},
	}, copyUser},
	{"createAcl", "Add entries to the ACL of a user.", entryOptions, func(c *call) error { return c.setACL(protocol.AuthCreateACL, "create") }},
	{"updateAcl", "Replace entries in the ACL of a user.", entryOptions, func(c *call) error { return c.setACL(protocol.AuthUpdateACL, "update") }},
	{"deleteAcl", "Delete the ACL of a user, or its entry for a resource.", []option{
		brokerOption, clusterOption, required(subjectOption), {short: "r", long: "resources", about: "resource; default: all"},
	}, deleteACL},
	{"getAcl", "Show the ACL of a user.", []option{brokerOption, clusterOption, required(subjectOption)}, getACL},
	{"listAcl", "List the ACLs.", []option{
		brokerOption, clusterOption, {short: "s", long: "subject", about: "part of the subject"}, {short: "r", long: "resource", about: "part of a resource"},
	}, listACL},
	{"copyAcl", "Copy ACLs from one broker to another.", []option{
		fromBrokerOption, toBrokerOption, {short: "s", long: "subjects", about: "subjects, separated by commas; default: all"},
	}, copyACL},
}

// list returns the parts of an option that are separated by commas.
func (c *call) list(short string) []string {
	var parts []string
	for part := range strings.SplitSeq(c.get(short, ""), ",") {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

// changeAuth sends a change to the brokers of -b or -c. what begins the line for each of them.
func (c *call) changeAuth(what string, q accessadmin.JavaAuth) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	done, err := accessadmin.ChangeJavaAuth(c.ctx, c.admin, t, q)
	for _, b := range done {
		c.printf("%s to %s success.\n", what, b.Addr)
	}
	return err
}

// showAuth prints the results of a query to the brokers of -b or -c.
func showAuth[T any](c *call, what string, q accessadmin.JavaAuth, show func(T)) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	return accessadmin.ReadJavaAuth(c.ctx, c.admin, t, q, func(b admin.Broker, result T) {
		if show(result); t.Cluster != "" {
			c.printf("get %s from %s success.\n", what, b.Addr)
		}
	})
}

func userRequest(code int32, u auth.JavaUser) accessadmin.JavaAuth {
	q := accessadmin.JavaAuth{Code: code, Fields: map[string]string{"username": u.Name}}
	if code == protocol.AuthCreateUser || code == protocol.AuthUpdateUser {
		q.Body = u
	}
	return q
}

func (c *call) user() auth.JavaUser {
	return auth.JavaUser{Name: c.get("u", ""), Password: c.get("p", ""), Type: c.get("t", ""), Status: c.get("s", "")}
}

func createUser(c *call) error {
	return c.changeAuth("create user", userRequest(protocol.AuthCreateUser, c.user()))
}

func updateUser(c *call) error {
	if !c.has("p") && !c.has("t") && !c.has("s") {
		return usageError("use -p PASSWORD, -t TYPE or -s STATUS")
	}
	return c.changeAuth("update user", userRequest(protocol.AuthUpdateUser, c.user()))
}

func deleteUser(c *call) error {
	return c.changeAuth("delete user", userRequest(protocol.AuthDeleteUser, c.user()))
}

func (c *call) printUsers(users []auth.JavaUser) {
	const format = "%-16s  %-22s  %-22s  %-22s\n"
	if len(users) > 0 {
		c.printf(format, "#UserName", "#Password", "#UserType", "#UserStatus")
	}
	for _, u := range users {
		c.printf(format, u.Name, u.Password, u.Type, u.Status)
	}
}

func getUser(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	var found []auth.JavaUser
	err = accessadmin.ReadJavaAuth(c.ctx, c.admin, t, userRequest(protocol.AuthGetUser, c.user()), func(_ admin.Broker, u auth.JavaUser) {
		if u.Name != "" && !slices.Contains(found, u) {
			found = append(found, u)
		}
	})
	if c.printUsers(found); err == nil && len(found) == 0 {
		return fmt.Errorf("user %s does not exist", c.get("u", ""))
	}
	return err
}

func listUser(c *call) error {
	return showAuth(c, "user", accessadmin.JavaAuth{Code: protocol.AuthListUser, Fields: map[string]string{"filter": c.get("f", "")}}, c.printUsers)
}

func aclRequest(code int32, acl auth.JavaACL) accessadmin.JavaAuth {
	return accessadmin.JavaAuth{Code: code, Fields: map[string]string{"subject": acl.Subject}, Body: acl}
}

func (c *call) setACL(code int32, verb string) error {
	var policy auth.JavaPolicy
	for _, resource := range c.list("r") {
		policy.Entries = append(policy.Entries, auth.JavaEntry{
			Resource: auth.JavaResource(resource), Actions: c.list("a"), Sources: c.list("i"), Decision: c.get("d", ""),
		})
	}
	return c.changeAuth(verb+" acl", aclRequest(code, auth.JavaACL{Subject: c.get("s", ""), Policies: []auth.JavaPolicy{policy}}))
}

func deleteACL(c *call) error {
	return c.changeAuth("delete acl", accessadmin.JavaAuth{Code: protocol.AuthDeleteACL, Fields: map[string]string{"subject": c.get("s", ""), "resource": c.get("r", "")}})
}

func (c *call) printACLs(acls []auth.JavaACL) {
	const format = "%-16s  %-10s  %-22s  %-20s  %-24s  %-10s\n"
	if len(acls) > 0 {
		c.printf(format, "#Subject", "#PolicyType", "#Resource", "#Actions", "#SourceIp", "#Decision")
	}
	list := func(items []string) string {
		if items == nil {
			return "null"
		}
		return "[" + strings.Join(items, ", ") + "]"
	}
	for _, acl := range acls {
		for _, p := range acl.Policies {
			for _, e := range p.Entries {
				c.printf(format, acl.Subject, p.Type, e.Resource, list(e.Actions), list(e.Sources), e.Decision)
			}
		}
	}
}

func getACL(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	return accessadmin.ReadJavaAuth(c.ctx, c.admin, t, accessadmin.JavaAuth{Code: protocol.AuthGetACL, Fields: map[string]string{"subject": c.get("s", "")}},
		func(_ admin.Broker, acl auth.JavaACL) {
			if acl.Subject != "" {
				c.printACLs([]auth.JavaACL{acl})
			}
		})
}

func listACL(c *call) error {
	fields := map[string]string{"subjectFilter": c.get("s", ""), "resourceFilter": c.get("r", "")}
	return showAuth(c, "acl", accessadmin.JavaAuth{Code: protocol.AuthListACL, Fields: fields}, c.printACLs)
}

// copyAuth copies the users or the ACLs with some names, or all, from the broker of -f to that of -t.
func copyAuth[T any](c *call, what string, listCode int32, names []string, nameOf func(T) string, write func(item T, exists bool) accessadmin.JavaAuth) error {
	from, to := admin.Target{Broker: c.get("f", "")}, admin.Target{Broker: c.get("t", "")}
	var source, present []T
	for t, list := range map[admin.Target]*[]T{from: &source, to: &present} {
		if err := accessadmin.ReadJavaAuth(c.ctx, c.admin, t, accessadmin.JavaAuth{Code: listCode}, func(_ admin.Broker, all []T) { *list = all }); err != nil {
			return err
		}
	}
	has := func(list []T, name string) bool {
		return slices.ContainsFunc(list, func(item T) bool { return nameOf(item) == name })
	}
	for _, name := range names {
		if !has(source, name) {
			return fmt.Errorf("%s has no %s of %s; nothing was copied", from.Broker, what, name)
		}
	}
	for _, item := range source {
		name := nameOf(item)
		if len(names) > 0 && !slices.Contains(names, name) {
			continue
		}
		if _, err := accessadmin.ChangeJavaAuth(c.ctx, c.admin, to, write(item, has(present, name))); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		c.printf("copy %s of %s from %s to %s success.\n", what, name, from.Broker, to.Broker)
	}
	return nil
}

func (c *call) checkCopy() error {
	if from, to := c.get("f", ""), c.get("t", ""); from == to || from == "" || to == "" {
		return usageError("-f and -t must be two different brokers")
	}
	return nil
}

func copyUser(c *call) error {
	if err := c.checkCopy(); err != nil {
		return err
	}
	return copyAuth(c, "user", protocol.AuthListUser, c.list("u"), func(u auth.JavaUser) string { return u.Name }, func(u auth.JavaUser, exists bool) accessadmin.JavaAuth {
		if exists {
			return userRequest(protocol.AuthUpdateUser, u)
		}
		return userRequest(protocol.AuthCreateUser, u)
	})
}

func copyACL(c *call) error {
	if err := c.checkCopy(); err != nil {
		return err
	}
	return copyAuth(c, "acl", protocol.AuthListACL, c.list("s"), func(acl auth.JavaACL) string { return acl.Subject }, func(acl auth.JavaACL, exists bool) accessadmin.JavaAuth {
		if exists {
			return aclRequest(protocol.AuthUpdateACL, acl)
		}
		return aclRequest(protocol.AuthCreateACL, acl)
	})
}
