// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package quota

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// entries is the kind of the quotas in the metadata. The key is Subject.String, the value a Quota.
const entries metadata.Kind = "quota"

// Kind is the kind of a Subject.
type Kind string

// Kinds of subjects.
const (
	User  Kind = "user"
	Topic Kind = "topic"
	Group Kind = "group" // a consumer group. Its only limit is Quota.Messages: those delivered per second, by the whole cluster

	// Namespace limits the traffic of all topics of a namespace together.
	Namespace Kind = "namespace"
)

// Default is the name of the default quota.
const Default = "*"

// Subject is a user, a topic, a consumer group or a namespace.
type Subject struct {
	Kind Kind   `json:"kind"`
	Name string `json:"name"`
}

func (s Subject) String() string { return string(s.Kind) + " " + s.Name }

// In reports whether the subject belongs to a namespace. members has the names of the users who are confined to it.
func (s Subject) In(name string, members []string) bool {
	switch s.Kind {
	case User:
		return slices.Contains(members, s.Name)
	case Namespace:
		return s.Name == name
	}
	return namespace.OfName(s.Name) == name
}

// Quota holds the limits of a subject at one server. 0 means no limit.
type Quota struct {
	Subject
	Messages    int64 `json:"messages,omitempty"`    // sent per second
	Bytes       int64 `json:"bytes,omitempty"`       // sent per second: bodies and properties
	ReadBytes   int64 `json:"readBytes,omitempty"`   // delivered per second
	Connections int64 `json:"connections,omitempty"` // of a user
}

// Change is the body of CHANGE_QUOTA. Limits that are nil stay as they are.
type Change struct {
	Subject
	Messages    *int64 `json:"messages,omitempty"`
	Bytes       *int64 `json:"bytes,omitempty"`
	ReadBytes   *int64 `json:"readBytes,omitempty"`
	Connections *int64 `json:"connections,omitempty"`
	Delete      bool   `json:"delete,omitempty"`
}

// Listing is the body of the responses to LIST_QUOTAS and CHANGE_QUOTA. The latter has only the changed or deleted quota.
type Listing struct {
	Quotas []Quota `json:"quotas"`
	Shared bool    `json:"shared"` // all servers of the cluster have the same quotas
	Users  bool    `json:"users"`  // access control is on, so that requests have users
	Groups bool    `json:"groups"` // is always true. The tools of 1.5.0 change no quota of a group otherwise.
	// ReadOnly is true if the caller may change neither quotas nor the limits of namespaces. Both need the same right.
	ReadOnly bool `json:"readOnly,omitempty"`
}

const (
	maxQuotas = 10_000
	maxName   = 255     // bytes
	maxLimit  = 1 << 40 // so that no computation overflows
)

// Check returns an error if the subject or a limit is not valid.
func (c *Change) Check() error {
	switch {
	case c.Kind != User && c.Kind != Topic && c.Kind != Group && c.Kind != Namespace:
		return fmt.Errorf("a quota is for a user or a topic or a group or a namespace, not for %.40q", c.Kind)
	case c.Kind == Namespace && strings.Contains(c.Name, Default):
		return errors.New("namespaces have no default quota and no patterns: name one namespace")
	case c.Kind == Group && strings.Contains(c.Name, Default):
		return errors.New("consumer groups have no default quota and no patterns: name one group")
	case c.Kind == Group && slices.ContainsFunc([]*int64{c.Bytes, c.ReadBytes, c.Connections}, func(limit *int64) bool { return limit != nil && *limit != 0 }):
		return errors.New("a consumer group has only a limit of messages: set the other limits for a user or a topic")
	case c.Name != Default && strings.Contains(c.Name, Default):
		return errors.New(`a quota has no patterns: name one user or topic, or "*" for each one without its own quota`)
	case c.Name == "" || len(c.Name) > maxName || !utf8.ValidString(c.Name) || strings.ContainsFunc(c.Name, unicode.IsControl):
		return fmt.Errorf("the name must have 1 to %d bytes of UTF-8, without control characters", maxName)
	case c.Kind != User && c.Connections != nil && *c.Connections != 0:
		return fmt.Errorf("connections belong to users, not to %ss: set this limit for a user", c.Kind)
	}
	for _, limit := range []*int64{c.Messages, c.Bytes, c.ReadBytes, c.Connections} {
		if limit != nil && (*limit < 0 || *limit > maxLimit) {
			return fmt.Errorf("the limit %d is not from 0 (no limit) to %d", *limit, int64(maxLimit))
		}
	}
	if c.Kind == Group { // the groups of MQTT gateways have @ and /
		name := c.Name
		if protocol.IsLMQ(name) {
			name = strings.NewReplacer("@", "%", "/", "%").Replace(name)
		}
		return protocol.CheckGroup(name)
	}
	if c.Kind == Namespace {
		return namespace.Check(c.Name)
	}
	if c.Kind == Topic && c.Name != Default {
		return protocol.CheckTopic(c.Name)
	}
	return nil
}

func (c *Change) apply(q *Quota) {
	q.Subject = c.Subject
	for to, limit := range map[*int64]*int64{&q.Messages: c.Messages, &q.Bytes: c.Bytes, &q.ReadBytes: c.ReadBytes, &q.Connections: c.Connections} {
		if limit != nil {
			*to = *limit
		}
	}
}
