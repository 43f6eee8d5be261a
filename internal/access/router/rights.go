// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Rights says where a request names the topics and groups of its Access. Where a name is missing, the caller needs the right to all
// topics or groups. So the zero value is safe for every request.
type Rights struct {
	// Topic and Group list the fields of the header with a name. Those of a kind that the Access lacks are not read.
	Topic, Group []string
	// Find, if set, requires the rights in place of Topic and Group, or of the right to the cluster.
	Find func(k *auth.Check, actions auth.Actions, req *remoting.Command)
	// Or lists further actions, of which each suffices.
	Or auth.Actions
	// Stored is set if the handler checks the topic of the stored message, see Message.
	Stored bool
	// Lasts is set if the request has an effect on its connection after the check, see auth.Check.Lasts.
	Lasts bool
	// Note adds to the description of the rights in the documentation.
	Note string
}

// require names the rights that a request needs. req may be nil for the zero value.
func (r Rights) require(k *auth.Check, a Access, req *remoting.Command) {
	switch a.Action {
	case Internal:
		k.Server()
		return
	case Manage:
		k.Administrator()
		return
	}
	if k.Known(); a.Action == Known || k.Settled() {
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

// NeedFields requires one of the actions on each resource that one of the fields names, also if a field occurs twice. If a field is
// missing or empty, or there is no field, it requires them on all resources of the kind.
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

// Needs describes the rights that a request needs, for the documentation.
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
		text = strings.Join(slices.Concat(a.Action.rights().Names(), rights.Or.Names()), " or ") + " on " + strings.Join(resources, " and ")
	}
	if rights.Note != "" {
		text += "; " + rights.Note
	}
	return text
}
