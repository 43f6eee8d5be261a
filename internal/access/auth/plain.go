// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/text/yamllimit"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Plain is the content of the files of RocketMQ's first access control, ACL 1.
type Plain struct {
	Trusted  []string // globalWhiteRemoteAddresses
	Users    []User
	Warnings []string
}

// plainFile is a plain_acl.yml. Nodes keep the text of a value, such as a secret key of digits, and its line.
type plainFile struct {
	Trusted  []yaml.Node          `yaml:"globalWhiteRemoteAddresses"`
	Accounts []*plainAccount      `yaml:"accounts"`
	Version  yaml.Node            `yaml:"dataVersion"`
	Unknown  map[string]yaml.Node `yaml:",inline"`
}

type plainAccount struct {
	AccessKey    yaml.Node            `yaml:"accessKey"`
	SecretKey    yaml.Node            `yaml:"secretKey"`
	Trusted      yaml.Node            `yaml:"whiteRemoteAddress"`
	Admin        yaml.Node            `yaml:"admin"`
	DefaultTopic yaml.Node            `yaml:"defaultTopicPerm"`
	DefaultGroup yaml.Node            `yaml:"defaultGroupPerm"`
	Topics       []yaml.Node          `yaml:"topicPerms"`
	Groups       []yaml.Node          `yaml:"groupPerms"`
	Unknown      map[string]yaml.Node `yaml:",inline"`
}

// MaxPlainBytes is the size of the largest file.
const MaxPlainBytes = 4 << 20

const maxPlainElements = 400_000 // see yamllimit.CheckText

// quoted matches the parts of the YAML library's errors that repeat the input, which may be a secret key, or name Go types.
var quoted = regexp.MustCompile("(?s) `.*`| '.*'| into .*")

// ParsePlain parses the text of a plain_acl.yml. Errors and warnings begin with the name of the file, and contain no secret key.
func ParsePlain(name string, text []byte) (Plain, error) {
	var f plainFile
	if len(text) > MaxPlainBytes {
		return Plain{}, fmt.Errorf("%s has more than %d MiB", name, MaxPlainBytes>>20)
	}
	if err := decodeOnly(text, &f); err != nil {
		why := err.Error()
		if many, ok := errors.AsType[*yaml.TypeError](err); ok {
			why = strings.Replace(quoted.ReplaceAllString(many.Errors[0], ""), "cannot unmarshal !!", "unexpected ", 1) +
				"; accounts, their permissions and globalWhiteRemoteAddresses are lists, and no key may occur twice"
		} else if strings.Contains(why, "anchor") {
			why = quoted.ReplaceAllString(why, "") + "; a value that begins with * needs quotes"
		} else {
			why += "; YAML allows no tabs or no-break spaces in place of spaces"
		}
		return Plain{}, fmt.Errorf("%s is not a valid ACL file: %s", name, config.Excerpt(strings.TrimPrefix(why, "yaml: ")))
	}
	r := plainReader{name: name}
	r.unknown(f.Unknown)
	if f.Accounts == nil && f.Trusted == nil && len(f.Unknown) > 0 {
		return Plain{}, errors.Join(fmt.Errorf("%s is not an ACL file: it has neither accounts nor globalWhiteRemoteAddresses", name), r.err)
	}
	for i := range f.Trusted {
		if pattern := r.addresses(&f.Trusted[i]); pattern != "" {
			r.Trusted = append(r.Trusted, pattern)
		}
	}
	for i, a := range f.Accounts {
		if a != nil {
			r.account(i+1, a)
		}
	}
	return r.Plain, r.err
}

// hasOddSpace reports whether a text has a character that looks like a space or like nothing, as after a copy from a web page.
func hasOddSpace(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII && unicode.In(r, unicode.Zs, unicode.Cf) })
}

// decodeOnly decodes the only document of a text. An empty text changes nothing.
func decodeOnly(text []byte, f *plainFile) error {
	if err := yamllimit.CheckText(text, maxPlainElements); err != nil {
		return err
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	var root yaml.Node
	if err := d.Decode(&root); err == io.EOF {
		return nil
	} else if err != nil {
		return err
	}
	if err := yamllimit.CheckKeys(&root); err != nil {
		return err
	}
	if err := root.Decode(f); err != nil {
		return err
	}
	for {
		var more yaml.Node
		switch err := d.Decode(&more); {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case len(more.Content) > 0 && more.Content[0].Tag != "!!null":
			return fmt.Errorf("line %d: a second document begins; remove the line with ---", more.Line)
		}
	}
}

// plainReader converts the nodes of a file. It keeps the first error.
type plainReader struct {
	Plain
	name string
	err  error
}

func (r *plainReader) fail(n *yaml.Node, format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("%s:%d: %s", r.name, n.Line, config.Excerpt(fmt.Sprintf(format, args...)))
	}
}

func (r *plainReader) warn(n *yaml.Node, format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf("%s:%d: %s", r.name, n.Line, fmt.Sprintf(format, args...)))
}

// plainKeys are the keys of plainFile and plainAccount that have an effect.
var plainKeys = []string{
	"globalWhiteRemoteAddresses", "accounts", "accessKey", "secretKey", "whiteRemoteAddress", "admin", "defaultTopicPerm", "defaultGroupPerm",
	"topicPerms", "groupPerms",
}

var plainWord = regexp.MustCompile(`^[A-Za-z][\w-]{0,39}$`)

// unknown reports keys without effect. Rules would be lost with a key that is misspelled, is at the wrong level or has a list, so these are
// errors. A key is named only if it is a word with a value: "secretKey:abc" without a blank is a key, too.
func (r *plainReader) unknown(keys map[string]yaml.Node) {
	for _, key := range slices.SortedFunc(maps.Keys(keys), func(a, b string) int { return cmp.Or(keys[a].Line-keys[b].Line, cmp.Compare(a, b)) }) {
		n, what := keys[key], "unknown key"
		if plainWord.MatchString(key) && n.Tag != "!!null" {
			what += " " + key
		}
		switch meant := meantKey(key); {
		case meant == key:
			r.fail(&n, "%s is at the wrong level: check the indentation", key)
		case n.Anchor != "": // the value is used elsewhere
		case meant != "":
			r.fail(&n, "%s: did you mean %s?", what, meant)
		case n.Kind == yaml.SequenceNode:
			r.fail(&n, "%s: only accounts, topicPerms, groupPerms and globalWhiteRemoteAddresses have lists", what)
		default:
			r.warn(&n, "%s, ignored", what)
		}
	}
}

// meantKey returns the key of plainKeys that is most like a text, or "" if none differs only by typing errors.
func meantKey(text string) (meant string) {
	word, _, _ := strings.Cut(strings.ToLower(text[:min(len(text), 100)]), ":")
	least := min(2, len(word)/4) + 1
	for _, key := range plainKeys {
		if d := config.Distance(word, strings.ToLower(key)); d < least {
			meant, least = key, d
		}
	}
	return meant
}

// text returns a value as it is written; "" if there is none.
func (r *plainReader) text(n *yaml.Node) string {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	switch {
	case n.IsZero() || n.Tag == "!!null":
		return ""
	case n.Kind != yaml.ScalarNode:
		r.fail(n, "want a single value, not a list or a map")
	}
	return n.Value
}

func (r *plainReader) addresses(n *yaml.Node) string {
	pattern := strings.TrimSpace(r.text(n))
	if _, err := parseAddresses(pattern); err != nil {
		r.fail(n, "%v", err)
	}
	return pattern
}

func (r *plainReader) account(number int, a *plainAccount) {
	r.unknown(a.Unknown)
	u := User{Name: r.text(&a.AccessKey), Keys: []Key{{Secret: r.text(&a.SecretKey)}}, File: r.name, Trusted: r.addresses(&a.Trusted)}
	switch {
	case u.Name == "" && r.err == nil:
		r.err = fmt.Errorf("%s: account number %d has no accessKey", r.name, number)
	case u.Name == ServerUser || len(u.Name) > maxName || !isPrintable(u.Name):
		r.fail(&a.AccessKey, "invalid accessKey: want at most %d bytes without control characters", maxName)
	case u.Secret() == "":
		r.fail(&a.AccessKey, "account %s has no secretKey", u.Name)
	case slices.ContainsFunc(r.Users, func(other User) bool { return other.Name == u.Name }):
		r.warn(&a.AccessKey, "account %s is defined twice; the first one is used", u.Name)
		return
	case hasOddSpace(u.Name + u.Secret()):
		r.warn(&a.AccessKey, "a key of account %s has a no-break or invisible space, which its clients must have, too", u.Name)
	}
	switch strings.ToLower(r.text(&a.Admin)) {
	case "true", "yes", "on":
		u.Role = Admin
	case "", "false", "no", "off":
	default:
		r.fail(&a.Admin, "admin must be true or false")
	}
	for i := range a.Topics {
		r.permission(&u, Topic, &a.Topics[i])
	}
	for i := range a.Groups {
		r.permission(&u, Group, &a.Groups[i])
	}
	r.defaultPermission(&u, Topic, &a.DefaultTopic)
	r.defaultPermission(&u, Group, &a.DefaultGroup)
	// Every account may write traces.
	trace := Resource{Kind: Topic, Name: protocol.TopicTrace}
	u.Revoke(Entry{Resource: trace, Actions: Pub, Deny: true})
	u.Grant(Entry{Resource: trace, Actions: Pub})
	r.Users = append(r.Users, u)
}

// actionsOf returns the actions of a permission. ACL 1 lets every account see state; here that needs a permission for the resource.
func actionsOf(kind Kind, permission string) (actions Actions, ok bool) {
	for word := range strings.SplitSeq(permission, "|") {
		switch strings.TrimSpace(word) {
		case "PUB":
			if actions |= Get; kind == Topic {
				actions |= Pub
			}
		case "SUB":
			actions |= Sub | Get
		case "DENY":
			return 0, strings.TrimSpace(permission) == "DENY"
		default:
			return 0, false
		}
	}
	return actions, true
}

// permission adds the entries for "NAME=PERMISSION". A permission replaces the default, so what it does not allow is denied.
func (r *plainReader) permission(u *User, kind Kind, n *yaml.Node) {
	text := r.text(n)
	name, permission, _ := strings.Cut(text, "=")
	name = strings.TrimSpace(name)
	if group, retry := strings.CutPrefix(name, protocol.RetryPrefix); retry && kind == Topic {
		kind, name = Group, group
	}
	actions, ok := actionsOf(kind, permission)
	switch {
	case text == "":
		return
	case name == "" || strings.TrimSpace(permission) == "" || strings.Contains(permission, "="): // with a second =, another rule would be lost
		r.fail(n, "invalid permission %.80q: want NAME=PUB, NAME=SUB, NAME=PUB|SUB or NAME=DENY", text)
		return
	case !ok:
		r.warn(n, "unknown permission in %.80q is DENY; want PUB, SUB, PUB|SUB or DENY", text)
	}
	resource, err := ParseResource(kind.String() + ":" + name)
	if err != nil || resource.Prefix {
		r.warn(n, "%.80q has no effect: no topic or group has this name, and this file has no wildcards", name)
		return
	}
	u.Entries = slices.DeleteFunc(u.Entries, func(e Entry) bool { return e.Resource == resource }) // the last one counts
	if actions != 0 {
		u.Entries = append(u.Entries, Entry{Resource: resource, Actions: actions})
	}
	if denied := (Pub | Sub | Get) &^ actions; denied != 0 {
		u.Entries = append(u.Entries, Entry{Resource: resource, Actions: denied, Deny: true})
	}
}

// defaultPermission adds the entry for all other resources of a kind. It removes the denials that are not needed with it.
func (r *plainReader) defaultPermission(u *User, kind Kind, n *yaml.Node) {
	permission := r.text(n)
	actions, ok := actionsOf(kind, permission)
	if !ok && permission != "" {
		r.warn(n, "unknown permission %.20q is DENY; want PUB, SUB, PUB|SUB or DENY", permission)
	}
	for i := range u.Entries {
		if e := &u.Entries[i]; e.Deny && e.Resource.Kind == kind && !strings.HasPrefix(e.Resource.Name, protocol.DeadLetterPrefix) {
			e.Actions &= actions
		}
	}
	if u.dropEmpty(); actions != 0 {
		u.Entries = append(u.Entries, Entry{Resource: Every(kind), Actions: actions | List, Default: true})
	}
}
