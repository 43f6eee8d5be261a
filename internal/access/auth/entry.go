// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Actions is a set of RocketMQ's actions.
type Actions uint8

// The actions.
const (
	Pub Actions = 1 << iota
	Sub
	Create
	Update
	Delete
	Get
	List

	All = List<<1 - 1
)

var actionNames = []string{"Pub", "Sub", "Create", "Update", "Delete", "Get", "List"}

// ParseActions returns the actions with these names, in any case.
func ParseActions(names ...string) (Actions, error) {
	var set Actions
	for _, name := range names {
		name = strings.TrimSpace(name)
		switch i := slices.IndexFunc(actionNames, func(n string) bool { return strings.EqualFold(n, name) }); {
		case i >= 0:
			set |= 1 << i
		case strings.EqualFold(name, "All"):
			set = All
		default:
			return 0, fmt.Errorf("unknown action %.40q: want %s or All", name, strings.Join(actionNames, ", "))
		}
	}
	return set, nil
}

// Names returns the names of the actions, or only "All".
func (a Actions) Names() []string {
	if a == All {
		return []string{"All"}
	}
	var names []string
	for i, name := range actionNames {
		if a&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

func (a Actions) String() string { return strings.Join(a.Names(), ",") }

// MarshalText returns the names, separated by commas.
func (a Actions) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (a *Actions) UnmarshalText(text []byte) (err error) {
	*a, err = ParseActions(strings.FieldsFunc(string(text), func(r rune) bool { return r == ',' })...)
	return err
}

// Kind is the type of a resource.
type Kind uint8

// Kinds of resources.
const (
	AnyKind Kind = iota
	Cluster
	Topic
	Group
	Namespace // no request needs such an entry; see User.Confinement
)

var kindNames = []string{"*", "Cluster", "Topic", "Group", "Namespace"}

func (k Kind) String() string { return kindNames[k] }

// Resource is a topic, a group or a cluster, or all of a kind whose names have a prefix. The zero value with Prefix is everything.
type Resource struct {
	Kind   Kind
	Name   string
	Prefix bool
}

// Every returns all resources of a kind.
func Every(k Kind) Resource { return Resource{Kind: k, Prefix: true} }

const maxResourceName = 512 // bytes; the name of a POP retry topic has those of a group and a topic

// ParseResource parses "Topic:orders", "Group:billing*", "Cluster:*" or "*".
func ParseResource(text string) (Resource, error) {
	if text = strings.TrimSpace(text); text == "*" {
		return Every(AnyKind), nil
	}
	kind, name, _ := strings.Cut(text, ":")
	i := slices.IndexFunc(kindNames, func(n string) bool { return strings.EqualFold(n, kind) })
	if i <= 0 || name == "" {
		return Resource{}, fmt.Errorf("invalid resource %.80q: want Topic:NAME, Group:NAME, Cluster:NAME or *", text)
	}
	r := Resource{Kind: Kind(i)}
	r.Name, r.Prefix = strings.CutSuffix(name, "*")
	if len(r.Name) > maxResourceName || strings.ContainsAny(r.Name, "*, ") || !isPrintable(r.Name) {
		return Resource{}, fmt.Errorf("invalid resource %.80q: a name has at most %d bytes and no blanks or commas, and * may only end it", text, maxResourceName)
	}
	return r, nil
}

func (r Resource) String() string {
	switch {
	case r.Kind == AnyKind:
		return "*"
	case r.Prefix:
		return r.Kind.String() + ":" + r.Name + "*"
	}
	return r.Kind.String() + ":" + r.Name
}

// MarshalText returns the text that ParseResource reads.
func (r Resource) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText calls ParseResource.
func (r *Resource) UnmarshalText(text []byte) (err error) {
	*r, err = ParseResource(string(text))
	return err
}

// Entry allows or denies actions on a resource (RocketMQ: PolicyEntry).
type Entry struct {
	Resource Resource `json:"resource"`
	Actions  Actions  `json:"actions"`
	// Sources are the addresses of the callers to which the entry applies, see parseAddresses. None: all.
	Sources []string `json:"sources,omitempty"`
	Deny    bool     `json:"deny,omitempty"`
	// Default is set if the entry applies only when no other entry of the user does (RocketMQ: PolicyType.DEFAULT).
	Default bool `json:"default,omitempty"`
}

const maxSources = 100 // of an entry

// Check returns an error if the entry is incomplete or has an invalid address.
func (e Entry) Check() error {
	switch {
	case e.Resource == Resource{}:
		return errors.New("the entry has no resource")
	case e.Actions == 0:
		return errors.New("the entry has no action")
	case len(e.Sources) > maxSources:
		return fmt.Errorf("the entry has %d addresses, at most %d are allowed: use ranges such as 10.0.0.0/8", len(e.Sources), maxSources)
	case slices.ContainsFunc(e.Sources, func(s string) bool { return strings.Trim(s, ", \t") == "" }):
		return errors.New("an address of the entry is empty")
	}
	_, err := parseAddresses(e.Sources...)
	return err
}

// String returns for example "Allow Pub,Sub on Topic:orders from 10.0.0.0/8".
func (e Entry) String() string {
	text := e.Decision() + " " + e.Actions.String() + " on " + e.Resource.String()
	if len(e.Sources) > 0 {
		text += " from " + strings.Join(e.Sources, ",")
	}
	if e.Default {
		text += " (default)"
	}
	return text
}

// Decision returns "Allow" or "Deny".
func (e Entry) Decision() string {
	if e.Deny {
		return "Deny"
	}
	return "Allow"
}

// Overlaps reports whether two entries have the same resource and decision, and an action in common.
func (e Entry) Overlaps(other Entry) bool {
	return e.Resource == other.Resource && e.Deny == other.Deny && e.Actions&other.Actions != 0
}

// CheckName returns an error if no topic or group can have the name of a resource, so that an entry would have no effect. The
// topics that begin with % have further characters.
func (r Resource) CheckName() error {
	check := map[Kind]func(string) error{Topic: protocol.CheckTopic, Group: protocol.CheckGroup}[r.Kind]
	if check == nil || r.Name == "" || r.Kind == Topic && r.Name[0] == '%' || check(r.Name) == nil {
		return nil
	}
	if inner, err := ParseResource(r.Name); err == nil {
		return fmt.Errorf("invalid name %.80q: write only %s; the kind belongs only into a RESOURCE, and only once", r.Name, inner.Name)
	}
	return fmt.Errorf("no %s can have the name %.80q: it is too long, or has other characters than letters, digits and _ - %% |", strings.ToLower(r.Kind.String()), r.Name)
}
