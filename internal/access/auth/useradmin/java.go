// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package useradmin

// AUTH_CREATE_USER (3001) to AUTH_LIST_ACL (3010). Errors have the code and the texts of RocketMQ.
//
// mqadmin sends a change to every broker of a cluster, because each Java broker has its own users. Here the first broker makes the change
// for all, so the others accept a change that is made already.

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func done(err error) (*remoting.Command, error) {
	if err != nil {
		return nil, refusal(err, protocol.NoPermission)
	}
	return &remoting.Command{}, nil
}

// userOf returns the user in the body of a request.
func userOf(x *remoting.Exchange) (j auth.JavaUser, err error) {
	err = decode(x, &j)
	if j.Name = cmp.Or(x.Request.Fields.Text("username"), j.Name); err == nil && j.Name == "" {
		err = auth.Invalid("The username is blank")
	}
	return j, err
}

// maxCreatedAt limits auth.User.CreatedAt.
const maxCreatedAt = 200

func (h *handler) createUser(x *remoting.Exchange) (*remoting.Command, error) {
	j, err := userOf(x)
	if err == nil && j.Password == "" {
		err = auth.Invalid("The password is blank")
	}
	if err != nil {
		return done(err)
	}
	return done(h.users.Update(x.Context(), h.author(x, "create", j.Name), func(u *auth.User, exists bool) error {
		before := u.Java()
		j.Type = cmp.Or(j.Type, "Normal")
		if err := j.Apply(u); err != nil {
			return err
		}
		u.SetSecret(j.Password, h.users.Now(), 0)
		if exists && before.Password == "" && u.Java().Type != before.Type {
			return auth.Invalid("The user is existed, as a user of the console with another role")
		}
		if before.Password != "" && (u.Java() != before || len(u.CreatedAt) == 0 || slices.Contains(u.CreatedAt, h.broker)) {
			return auth.Invalid("The user is existed")
		}
		if len(u.CreatedAt) < maxCreatedAt {
			u.CreatedAt = append(u.CreatedAt, h.broker)
		}
		return nil
	}))
}

func (h *handler) updateUser(x *remoting.Exchange) (*remoting.Command, error) {
	j, err := userOf(x)
	if err != nil {
		return done(err)
	}
	what := "update"
	for _, part := range [][2]string{{"type", j.Type}, {"status", j.Status}} {
		if part[1] != "" {
			what += fmt.Sprintf(", %s %.20q", part[0], part[1])
		}
	}
	if j.Password != "" {
		what += ", new key"
	}
	return done(h.users.Update(x.Context(), h.author(x, what, j.Name), func(u *auth.User, exists bool) error {
		if !exists {
			return auth.Invalid("The user is not exist")
		}
		if j.Password != "" {
			u.SetSecret(j.Password, h.users.Now(), 0)
		}
		return j.Apply(u)
	}))
}

func (h *handler) deleteUser(x *remoting.Exchange) (*remoting.Command, error) {
	err := h.users.Delete(x.Context(), h.author(x, "delete", x.Request.Fields.Text("username")))
	if errors.Is(err, auth.ErrNoUser) {
		err = nil
	}
	return done(err)
}

// withKeys returns the users that RocketMQ's tools can show: not those that have only a password for the console.
func (h *handler) withKeys(match func(*auth.User) bool) []auth.User {
	return slices.DeleteFunc(h.users.Visible(), func(u auth.User) bool { return len(u.Keys) == 0 || !match(&u) })
}

func (h *handler) getUser(x *remoting.Exchange) (*remoting.Command, error) {
	name := x.Request.Fields.Text("username")
	if found := h.withKeys(func(u *auth.User) bool { return u.Name == name }); len(found) > 0 {
		return answer(found[0].Java())
	}
	return done(nil)
}

func (h *handler) listUsers(x *remoting.Exchange) (*remoting.Command, error) {
	filter := x.Request.Fields.Text("filter")
	var list []auth.JavaUser
	for _, u := range h.withKeys(func(u *auth.User) bool { return strings.Contains(u.Name, filter) }) {
		list = append(list, u.Java())
	}
	if len(list) == 0 {
		return done(nil)
	}
	return answer(list)
}

// changeEntries changes the user of a subject.
func (h *handler) changeEntries(x *remoting.Exchange, subject, what string, change func(*auth.User)) (*remoting.Command, error) {
	name, ok := auth.UserOfSubject(subject)
	if !ok {
		return done(auth.Invalid("The subject is invalid: want User:NAME."))
	}
	return done(h.users.Update(x.Context(), h.author(x, what, name), func(u *auth.User, exists bool) error {
		if !exists {
			return auth.Invalid("The subject of User:%.128s is not exist.", name)
		}
		change(u)
		return nil
	}))
}

func (h *handler) setACL(x *remoting.Exchange) (*remoting.Command, error) {
	var acl auth.JavaACL
	if err := decode(x, &acl); err != nil {
		return done(err)
	}
	entries, err := acl.Entries()
	switch {
	case err != nil:
		return done(err)
	case len(entries) == 0:
		return done(auth.Invalid("The policies is empty."))
	case len(entries) > auth.MaxEntries:
		return done(auth.Invalid("The policies have more than %d entries.", auth.MaxEntries))
	}
	return h.changeEntries(x, cmp.Or(x.Request.Fields.Text("subject"), acl.Subject), auth.DescribeACL(entries), func(u *auth.User) { u.Replace(entries) })
}

// deleteACL deletes the entries for a resource, or all.
func (h *handler) deleteACL(x *remoting.Exchange) (*remoting.Command, error) {
	f := x.Request.Fields
	if f.Text("resource") == "" {
		return h.changeEntries(x, f.Text("subject"), "delete all entries", func(u *auth.User) { u.Entries = nil })
	}
	resource, err := auth.ParseResource(f.Text("resource"))
	if err != nil {
		return done(auth.Invalid("%v", err))
	}
	isDefault := strings.EqualFold(f.Text("policyType"), "Default")
	return h.changeEntries(x, f.Text("subject"), "delete the entries for "+resource.String(), func(u *auth.User) {
		u.Entries = slices.DeleteFunc(u.Entries, func(e auth.Entry) bool { return e.Resource == resource && e.Default == isDefault })
	})
}

func (h *handler) getACL(x *remoting.Exchange) (*remoting.Command, error) {
	name, _ := auth.UserOfSubject(x.Request.Fields.Text("subject"))
	switch found := h.withKeys(func(u *auth.User) bool { return u.Name == name }); {
	case len(found) == 0:
		return done(auth.Invalid("The subject is not exist."))
	case len(found[0].Entries) > 0:
		return answer(found[0].JavaACL())
	}
	return done(nil)
}

func (h *handler) listACLs(x *remoting.Exchange) (*remoting.Command, error) {
	subject, resource := x.Request.Fields.Text("subjectFilter"), x.Request.Fields.Text("resourceFilter")
	var list []auth.JavaACL
	for _, u := range h.withKeys(func(u *auth.User) bool { return strings.Contains("User:"+u.Name, subject) }) {
		u.Entries = slices.DeleteFunc(slices.Clone(u.Entries), func(e auth.Entry) bool { return !strings.Contains(e.Resource.String(), resource) })
		if len(u.Entries) > 0 {
			list = append(list, u.JavaACL())
		}
	}
	if len(list) == 0 {
		return done(nil)
	}
	return answer(list)
}
