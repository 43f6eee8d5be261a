// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// AboutNames reports whether a request concerns particular topics, groups or messages.
func (a Access) AboutNames() bool { return a.Resource&(Topic|Group|Message) != 0 }

// translate gives full names to a request that names a namespace, and then calls Route.Resolve.
func (g *Gate) translate(x *remoting.Exchange, r *route) error {
	if err := g.Namespaces.Translate(x, r.Access.AboutNames()); err != nil || r.Resolve == nil {
		return err
	}
	return r.Resolve(x)
}

// requireInNamespace handles a request for all topics or all groups whose response is limited to one namespace. Such a
// request needs only the right to that namespace, which requireInNamespace adds to the check k. For any other request,
// it does nothing and returns false.
func (g *Gate) requireInNamespace(k *auth.Check, x *remoting.Exchange, a Access) bool {
	if a.Action != List {
		return false
	}
	limit := g.Namespaces.LimitList(x, k.Confinement())
	if limit == "" {
		return false
	}
	kind := auth.Topic
	if a.Resource == Group {
		kind = auth.Group
	}
	k.Need(auth.List, kind, []byte(namespace.Prefix(limit)))
	return true
}
