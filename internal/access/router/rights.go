// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Rights describes where a request has the names of the topics and groups that it accesses. If a name is missing,
// the caller needs the right to all topics or all groups. So the zero value is safe for every request.
type Rights struct {
	// Topic and Group list the header fields that contain a topic name or a group name. A list is ignored if the
	// route's Access does not include that kind of resource.
	Topic, Group []string
	// Find, if set, finds the names in the request and adds the required rights to k. It replaces Topic and Group,
	// and also the check of the right to the cluster.
	Find func(k *auth.Check, actions auth.Actions, req *remoting.Command)
	// Or lists alternative actions. The right to any of them is accepted instead of the right to the route's
	// action.
	Or auth.Actions
	// Delegated opens a request with the action Manage to the admin of a namespace, see auth.Guard.Delegate.
	Delegated bool
	// Stored is true if the handler itself checks the right to the topic of the stored message. See Message.
	Stored bool
	// Lasts is set if the request stays in effect after the permission check. If the user later loses a permission that
	// the request needs, access control closes the connection (see auth.Check.Lasts).
	Lasts Lifetime
	// Joins, if set, reports whether a Brief request will make its connection a member of a producer group. The login
	// then lasts, as that of a heartbeat does.
	Joins func(*remoting.Exchange) bool
	// Note is text that is appended to the description of the required rights in the generated documentation.
	Note string
}

// Lifetime is how long a request stays in effect after its permission check.
type Lifetime int

// Values of Lifetime.
const (
	// Brief is the lifetime of a request that is over when its handler has run, such as a send.
	Brief Lifetime = iota
	// LongPoll is the lifetime of a request that waits for messages, such as a pull. Its handler must limit the wait to
	// one second if the request has the remark ForwardedMark.
	LongPoll
	// Session is the lifetime of a request that stays in effect after its response, such as a heartbeat.
	Session
)

// require adds the rights that a request needs to the check k. req may be nil if r is the zero value.
func (r Rights) require(k *auth.Check, a Access, req *remoting.Command) {
	switch a.Action {
	case Internal:
		k.Server()
		return
	case Manage:
		if r.Delegated {
			k.NamespaceAdministrator()
		} else {
			k.Administrator()
		}
		return
	}
	k.Known()
	if a.Action == Known || k.Settled() {
		return
	}
	actions := a.Action.rights() | r.Or
	if a.Resource&Message != 0 && !r.Stored {
		k.Need(actions, auth.Topic, nil)
	}
	if r.Find != nil {
		r.Find(k, actions, req)
		return
	}
	if a.Resource&Cluster != 0 {
		k.Need(actions, auth.Cluster, nil)
	}
	if a.Resource&Topic != 0 {
		NeedFields(k, actions, auth.Topic, req, r.Topic...)
	}
	if a.Resource&Group != 0 {
		NeedFields(k, actions, auth.Group, req, r.Group...)
	}
}

// NeedFields makes the check k require one of the actions on every resource that is named in the header fields with
// the given keys. If a key occurs twice in the request, both values are checked. If a field is missing or empty, or
// if no keys are given, the caller needs the right to all resources of the kind.
func NeedFields(k *auth.Check, actions auth.Actions, kind auth.Kind, req *remoting.Command, keys ...string) {
	if len(keys) == 0 {
		k.Need(actions, kind, nil)
	}
	for _, key := range keys {
		found := false
		for i := range req.Fields {
			if f := &req.Fields[i]; string(f.Key) == key {
				found = true
				k.Need(actions, kind, f.Value)
			}
		}
		if !found {
			k.Need(actions, kind, nil)
		}
	}
}

// Needs returns a description of the rights that the route's request needs, for the generated documentation.
func (r *Route) Needs() string {
	a, rights := r.Access, r.Rights
	var text string
	switch a.Action {
	case Open:
		text = "nothing"
	case Known:
		text = "any user"
	case Internal:
		text = "server"
	case Manage:
		text = "role admin"
	default:
		var resources []string
		add := func(kind Resource, named bool, one, all string) {
			if !named {
				one = all
			}
			if a.Resource&kind != 0 && !slices.Contains(resources, one) {
				resources = append(resources, one)
			}
		}
		add(Cluster, true, "the cluster", "")
		add(Topic, rights.Topic != nil || rights.Find != nil, "the topic", "all topics")
		add(Group, rights.Group != nil || rights.Find != nil, "the group", "all groups")
		add(Message, rights.Stored, "the topic of the stored message", "all topics")
		actions := slices.Concat(a.Action.rights().Names(), rights.Or.Names())
		text = strings.Join(actions, " or ") + " on " + strings.Join(resources, " and ")
	}
	if rights.Note != "" {
		text += "; " + rights.Note
	}
	return text
}
