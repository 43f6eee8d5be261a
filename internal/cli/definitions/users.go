// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

const (
	maxUsers  = 10_000
	maxSecret = 256 // bytes
)

var userKeys = []string{"name", "secretKey", "secretKeyFile", "namespace", "role", "disabled", "produce", "consume", "groups"}

// user is a user in the file.
type user struct {
	line      int
	create    auth.Command
	keyFile   string
	namespace string // to which the user is confined, or ""
	tagged    bool   // is true if secretKey has a tag such as !env
}

// HasUsers reports whether the file defines users.
func (f *File) HasUsers() bool { return len(f.users) > 0 }

// users adds the users in a list to f.
func (p *parser) users(f *File, list *yaml.Node) {
	for _, element := range p.list(list, "users", maxUsers) {
		before := len(p.faults)
		u := p.user(element)
		if len(p.faults) > before {
			continue
		}
		name := u.create.Name
		same := slices.IndexFunc(f.users, func(other user) bool { return other.create.Name == name })
		switch err := auth.CheckName(name); {
		case name == "":
			p.faults.add(u.line, "the user has no name")
		case err != nil:
			p.faults.add(u.line, "%v", err)
		case same >= 0:
			p.faults.add(u.line, "user %s is also in line %d", name, f.users[same].line)
		case u.tagged && u.create.Secret == "":
			p.faults.add(u.line, "user %s: secretKey: a value that begins with ! needs quotes", name)
		case u.create.Secret != "" && u.keyFile != "":
			p.faults.add(u.line, "user %s: want either secretKey or secretKeyFile", name)
		case u.create.Secret != "" && !isSecret(u.create.Secret) && !u.hasPlaceholder():
			p.faults.add(u.line, "user %s: secretKey: %s", name, wantSecret)
		case len(u.create.Entries) > auth.MaxEntries:
			p.faults.add(u.line, "user %s has too many topics and groups: use prefixes such as orders*", name)
		default:
			f.users = append(f.users, u)
		}
	}
}

// user reads one user. Its rights are those that 'goddard acl grant' gives with flags of the same names.
func (p *parser) user(n *yaml.Node) user {
	u := user{line: n.Line, namespace: p.team, create: auth.Command{Op: auth.OpCreate, Within: p.team}}
	var role auth.Role
	lists := map[string]*yaml.Node{}
	for key, value := range p.pairs(n, "a user") {
		switch key.Value {
		case "name":
			u.create.Name, _ = p.text(key.Value, value)
		case "secretKey":
			u.tagged = hasOwnTag(value)
			u.create.Secret = p.keyText(key, value, u.tagged)
		case "secretKeyFile":
			u.keyFile = p.keyText(key, value, false)
		case "namespace":
			if text, ok := p.text(key.Value, value); ok && p.checkNamespace(text, key.Line) {
				u.namespace = text
			}
		case "role":
			text, _ := p.text(key.Value, value)
			var err error
			if role, err = auth.ParseRole(text); err != nil {
				p.faults.add(key.Line, "%v", err)
			}
		case "disabled":
			text, ok := p.text(key.Value, value)
			disabled, err := textvalue.Bool(text)
			if err != nil && ok {
				p.faults.add(key.Line, "disabled: want true or false")
			}
			u.create.Disabled = &disabled
		case "produce", "consume", "groups":
			lists[key.Value] = value
		default:
			p.unknownOfUser(key)
		}
	}
	var listed []auth.Entry
	for _, l := range rightLists {
		if list := lists[l.key]; list != nil {
			listed = append(listed, p.rights(l, list, u.namespace)...)
		}
	}
	u.setRights(role, listed)
	return u
}

// keyText returns a secret key or the path of one. An empty text is a fault, because a template may have lost the key.
func (p *parser) keyText(key, value *yaml.Node, mayBeEmpty bool) string {
	text, ok := p.text(key.Value, value)
	if ok && text == "" && !mayBeEmpty {
		p.faults.add(key.Line, "%s has no value", key.Value)
	}
	return text
}

// rightList is a key of a user with the names on which the user has a right.
type rightList struct {
	key    string
	kind   auth.Kind
	action auth.Actions
}

var rightLists = []rightList{{"produce", auth.Topic, auth.Pub}, {"consume", auth.Topic, auth.Sub}, {"groups", auth.Group, auth.Sub}}

// setRights sets the role and the entries of a user. listed has the entries of its rightLists.
func (u *user) setRights(role auth.Role, listed []auth.Entry) {
	if u.namespace != "" {
		u.create.Entries = auth.ConfinedEntries(u.namespace, role)
	} else if role != auth.NoRole {
		u.create.Role = &role
	}
	u.create.Entries = append(u.create.Entries, listed...)
	has := func(l rightList) bool {
		return slices.ContainsFunc(listed, func(e auth.Entry) bool { return e.Resource.Kind == l.kind && e.Actions == l.action })
	}
	if produces, consumes, inGroups := has(rightLists[0]), has(rightLists[1]), has(rightLists[2]); produces || consumes {
		u.create.Entries = append(u.create.Entries, accessadmin.ImpliedEntries(consumes && !inGroups, u.namespace, nil)...)
	}
}

// unknownOfUser is like unknown, but quotes only a typing error. Another text may be a secret key, or the part of one
// after a comma.
func (p *parser) unknownOfUser(key *yaml.Node) {
	if hint, isClose := hintFor(key.Value, userKeys); !isClose {
		p.faults.add(key.Line, "unknown key in column %d: %s, each followed by a colon and a space", key.Column, hint)
		return
	}
	p.unknown(key, userKeys)
}

// rights returns an entry for each name in a list. The names are those in a namespace, which may be "".
func (p *parser) rights(l rightList, list *yaml.Node, in string) (entries []auth.Entry) {
	for _, element := range p.list(list, l.key, auth.MaxEntries) {
		name, ok := p.text(l.key, element)
		if !ok {
			continue
		}
		resource, err := auth.ParseResource(l.kind.String() + ":" + p.fullName(in, name, element.Line))
		if err = cmp.Or(err, resource.CheckName()); err != nil {
			p.faults.add(element.Line, "%s: %v", l.key, err)
			continue
		}
		entries = append(entries, auth.Entry{Resource: resource, Actions: l.action})
	}
	return entries
}

var wantSecret = fmt.Sprintf("want one line of %d to %d characters", accessadmin.MinSecret, maxSecret)

func isSecret(text string) bool {
	return len(text) >= accessadmin.MinSecret && len(text) <= maxSecret && !strings.ContainsAny(text, "\r\n")
}

// readKeys reads the key files of the users. A relative path begins at dir. The error is Faults.
func (f *File) readKeys(dir string, optional bool) error {
	var faults Faults
	for i := range f.users {
		u := &f.users[i]
		path := u.keyFile
		if path == "" {
			continue
		}
		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
		text, err := textfile.Read(path)
		if errors.Is(err, fs.ErrNotExist) && !strings.ContainsAny(u.keyFile, "./") && isSecret(u.keyFile) {
			err = errors.New("no such file: for the key itself, use secretKey")
		}
		u.create.Secret = strings.TrimSpace(string(text))
		switch {
		case optional && !isSecret(u.create.Secret):
			u.create.Secret = ""
		case err != nil:
			faults.add(u.line, "user %s: secretKeyFile: %v", u.create.Name, err)
		case !isSecret(u.create.Secret):
			faults.add(u.line, "user %s: secretKeyFile %s: %s", u.create.Name, path, wantSecret)
		}
	}
	return faults.orNil()
}
