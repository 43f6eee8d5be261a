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

var userKeys = []string{"name", "secretKey", "secretKeyFile", "role", "disabled", "produce", "consume", "groups"}

// user is a user in the file.
type user struct {
	line    int
	create  auth.Command
	keyFile string
	tagged  bool // is true if secretKey has a tag such as !env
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
		case (u.create.Secret == "") == (u.keyFile == ""):
			p.faults.add(u.line, "user %s: want either secretKey or secretKeyFile", name)
		case u.keyFile == "" && !isSecret(u.create.Secret) && !u.hasPlaceholder():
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
	u := user{line: n.Line, create: auth.Command{Op: auth.OpCreate}}
	var produce, consume, groups []auth.Entry
	for key, value := range p.pairs(n, "a user") {
		switch key.Value {
		case "name":
			u.create.Name, _ = p.text(key.Value, value)
		case "secretKey":
			u.create.Secret, _ = p.text(key.Value, value)
			u.tagged = hasOwnTag(value)
		case "secretKeyFile":
			u.keyFile, _ = p.text(key.Value, value)
		case "role":
			text, _ := p.text(key.Value, value)
			role, err := auth.ParseRole(text)
			if err != nil {
				p.faults.add(key.Line, "%v", err)
			}
			u.create.Role = &role
		case "disabled":
			text, ok := p.text(key.Value, value)
			disabled, err := textvalue.Bool(text)
			if err != nil && ok {
				p.faults.add(key.Line, "disabled: want true or false")
			}
			u.create.Disabled = &disabled
		case "produce":
			produce = p.rights(key, value, "Topic:", auth.Pub)
		case "consume":
			consume = p.rights(key, value, "Topic:", auth.Sub)
		case "groups":
			groups = p.rights(key, value, "Group:", auth.Sub)
		default:
			p.unknownOfUser(key)
		}
	}
	u.create.Entries = slices.Concat(produce, consume, groups)
	if len(produce)+len(consume) > 0 {
		implied := accessadmin.ImpliedEntries(len(consume) > 0 && len(groups) == 0, "", nil)
		u.create.Entries = append(u.create.Entries, implied...)
	}
	return u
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

// rights returns an entry for each name in a list. kind begins the text of a resource.
func (p *parser) rights(key, list *yaml.Node, kind string, actions auth.Actions) (entries []auth.Entry) {
	for _, element := range p.list(list, key.Value, auth.MaxEntries) {
		name, ok := p.text(key.Value, element)
		if !ok {
			continue
		}
		resource, err := auth.ParseResource(kind + name)
		if err = cmp.Or(err, resource.CheckName()); err != nil {
			p.faults.add(element.Line, "%s: %v", key.Value, err)
			continue
		}
		entries = append(entries, auth.Entry{Resource: resource, Actions: actions})
	}
	return entries
}

var wantSecret = fmt.Sprintf("want one line of %d to %d characters", accessadmin.MinSecret, maxSecret)

func isSecret(text string) bool {
	return len(text) >= accessadmin.MinSecret && len(text) <= maxSecret && !strings.ContainsAny(text, "\r\n")
}

// readKeys reads the key files of the users. A relative path begins at dir. The error is Faults.
func (f *File) readKeys(dir string) error {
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
		case err != nil:
			faults.add(u.line, "user %s: secretKeyFile: %v", u.create.Name, err)
		case !isSecret(u.create.Secret):
			faults.add(u.line, "user %s: secretKeyFile %s: %s", u.create.Name, path, wantSecret)
		}
	}
	return faults.orNil()
}
