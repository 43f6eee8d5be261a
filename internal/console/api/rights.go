// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

// This file checks the ACL entries of a console user. The user's role decides which operations the user may call, but
// with access control on, ACL entries of the type "deny" can forbid some of them. The brokers cannot check these
// entries, because the console sends its requests with the rights of a server and not with those of the user.

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Subjects holds the parameters of an operation that contain the names of topics and consumer groups.
type Subjects struct {
	Topic string `json:"topic"`
	Group string `json:"group"`
	Name  string `json:"name"`
	Key   string `json:"key"`

	// DeadLetter is a parameter of the request "POST /groups/{group}/skip", which makes a consumer group skip a
	// message. If it is true, the message is also stored as a dead letter. The user then needs the right to read the
	// message's topic (auth.Sub).
	DeadLetter bool `json:"deadLetter"`
	// ToTopic is true if the operation resends dead letters to their original topics.
	ToTopic bool `json:"toTopic"`

	// EveryTopic is the name that stands for "all topics" in the ACL check. The method Call.everyTopic chooses it.
	EveryTopic string `json:"-"`
	ConfinedTo string `json:"-"` // the namespace to which the user is confined, or ""
}

// Require adds the ACL rights that the operation needs to the access check k. n holds the names of the operation's
// topic and consumer group.
//
// An empty topic name stands for all topics. For example, a lookup by offset message id can find a message of any
// topic, so it needs the right to read all topics.
func (o *Operation) Require(k *auth.Check, n Subjects) {
	topic := func(actions auth.Actions, name string) {
		isTrace := name == protocol.TopicTrace || name == namespace.Full(n.ConfinedTo, protocol.TopicTrace)
		if isTrace && actions == auth.Sub {
			// Trace messages reveal the message keys and tags of all topics, so require the right to read all topics.
			// An empty topic name means "all topics".
			name = ""
		}
		k.Need(actions, auth.Topic, []byte(cmp.Or(name, n.EveryTopic)))
	}
	group := func(actions auth.Actions, name string) { k.Need(actions, auth.Group, []byte(name)) }
	switch o.Method + " " + o.Path {
	case "GET /topics/{topic}/tail", "GET /messages/{topic}/{place}", "GET /messages/{topic}/{place}/body",
		"POST /messages/{topic}/{place}/decode":
		topic(auth.Sub, n.Topic)
	case "GET /messages/search", "GET /messages/export":
		// Check the permission only if the user searches a topic. The empty search form shows no messages.
		if n.Topic != "" {
			topic(auth.Sub, n.Topic)
		}
	case "GET /messages", "GET /messages/download":
		if _, _, err := message.ParseOffsetID(strings.TrimSpace(n.Key)); err == nil {
			topic(auth.Sub, "")
		} else if n.Topic != "" || n.Key != "" {
			topic(auth.Sub, n.Topic)
		}
	case "POST /topics/{topic}/messages", "POST /topics/{topic}/messages/batch":
		topic(auth.Pub, n.Topic)
	case "POST /messages/{topic}/{place}/resend":
		topic(auth.Sub, n.Topic)
		if protocol.IsRetryTopic(n.Topic) || protocol.IsDeadLetterTopic(n.Topic) || protocol.IsSystemTopic(n.Topic) {
			// A message in a retry, dead-letter or system topic may be a copy of a message from another topic.
			// Resending puts the message into that original topic, which can be any topic. So require the right to send
			// (Pub) to all topics. An empty topic name means "all topics".
			n.Topic = ""
		}
		topic(auth.Pub, n.Topic)
		if n.Group != "" {
			group(auth.Sub, n.Group)
		}
	case "POST /groups/{group}/receive":
		topic(auth.Sub, n.Topic)
		group(auth.Sub, n.Group)
		topic(auth.Sub, protocol.RetryTopic(n.Group))
	case "POST /groups/{group}/replay":
		topic(auth.Sub, n.Topic)
		group(auth.Sub, n.Group)
	case "POST /groups/{group}/acknowledge":
		group(auth.Sub, n.Group)
	case "GET /dead-letters/{group}", "GET /dead-letters/{group}/export":
		topic(auth.Sub, protocol.DeadLetterTopic(n.Group))
	case "POST /dead-letters/{group}/resend":
		group(auth.Sub, n.Group)
		topic(auth.Sub, protocol.DeadLetterTopic(n.Group))
		topic(auth.Pub, "")
	// These lists show message keys, so the user needs the right auth.Get on the topic.
	case "GET /timers", "GET /transactions":
		topic(auth.Get, n.Topic)
	case "GET /transactions/{transaction}":
		topic(auth.Sub, "")
	case "POST /transactions/{transaction}/end":
		topic(auth.Pub, "")
	case "POST /timers/cancel", "POST /timers/deliver":
		topic(auth.Update, "")
	case "POST /topics":
		topic(auth.Create, n.Name)
	case "POST /topics/{topic}/purge":
		topic(auth.Delete, n.Topic)
	case "POST /groups":
		group(auth.Create, n.Name)
	default:
		actions := auth.Get
		if o.Changes() {
			actions = auth.Update
		}
		if n.DeadLetter {
			topic(auth.Sub, n.Topic)
		}
		if n.Topic != "" {
			topic(actions, n.Topic)
		}
		if n.Group != "" {
			group(actions, n.Group)
		}
	}
}

// Caller returns what is needed to check the user's ACL entries: the guard that does the check, and the user's name and
// address.
//
// restricted reports whether that check is needed. For most users it is not, because their console role alone decides.
// It is needed for three kinds of users:
//   - A user who has authenticated with a secret key. Console roles do not apply to this user, so the ACL entries alone
//     decide.
//   - A user with a "deny" entry, if access control is on. The entry can forbid something that the role allows.
//   - A user of single sign-on with a role in one namespace, who gets the entries of a confined local user.
func (c *Call) Caller() (guard *auth.Guard, caller auth.Caller, restricted bool) {
	stored, _ := c.Users.Directory.Find(c.User.Name)
	guard = c.Users.Directory.Guard()
	if u := &c.User; u.SingleSignOn() && u.Namespace != "" {
		stored = auth.User{Name: u.Name, Entries: auth.ConfinedEntries(u.Namespace, auth.Role(u.Role))}
		guard = guard.OnlyFor(stored)
	}
	denies := func(e auth.Entry) bool { return e.Deny }
	restricted = c.User.ByKey || (guard != nil && slices.ContainsFunc(stored.Entries, denies))
	return guard, auth.Caller{Addr: c.Remote, User: c.User.Name}, restricted
}

// CheckRights returns an error if the user's ACL entries do not allow the operation o with the given parameters.
func (c *Call) CheckRights(o *Operation, params any) error {
	guard, caller, restricted := c.Caller()
	if !restricted {
		return nil
	}
	n, err := subjectsOf(params)
	if err != nil {
		return err
	}
	k := guard.Begin(caller, o.Method+" "+o.Path)
	n.EveryTopic = c.everyTopic(o, n)
	n.ConfinedTo = c.User.Namespace
	o.Require(k, n)
	holdsCopies := protocol.IsRetryTopic(n.Topic) || protocol.IsDeadLetterTopic(n.Topic)
	if c.User.ByKey && (strings.HasSuffix(o.Path, "/messages") || strings.HasSuffix(o.Path, "/messages/batch")) && holdsCopies {
		// To send to a retry or dead-letter topic, the user needs the right to send (Pub) to all topics. A message in
		// such a topic names its original topic in a property, and consumers treat it as a message of the named topic.
		// The user could write any topic's name into that property.
		k.Need(auth.Pub, auth.Topic, nil)
	}
	if e, ok := errors.AsType[*protocol.Error](k.End()); ok {
		return apierror.Refused(http.StatusForbidden, "%v", e.Remark)
	}
	return nil
}

// subjectsOf returns those parameters of a request that Subjects has.
func subjectsOf(params any) (n Subjects, err error) {
	in := reflect.ValueOf(params).Elem()
	wanted := parametersIn(reflect.TypeFor[Subjects]())
	named := map[string]any{}
	for _, f := range parametersIn(in.Type()) {
		if slices.ContainsFunc(wanted, func(w Parameter) bool { return w.Name == f.Name }) {
			named[f.Name] = in.FieldByIndex(f.Index).Interface()
		}
	}
	data, err := json.Marshal(named)
	if err == nil {
		err = json.Unmarshal(data, &n)
	}
	return n, err
}

// MayRead reports whether the user may read the messages of a topic now.
func (c *Call) MayRead(topic string) bool {
	guard, caller, restricted := c.Caller()
	return !restricted || guard.May(caller, auth.Sub, auth.Topic, topic)
}

// MaySee reports whether the user may learn what a consumer group does.
func (c *Call) MaySee(group string) bool {
	guard, caller, restricted := c.Caller()
	return !restricted || guard.May(caller, auth.Get|auth.Sub, auth.Group, group)
}

func remoteOf(r *http.Request) netip.AddrPort {
	addr, _ := netip.ParseAddrPort(r.RemoteAddr)
	return addr
}
