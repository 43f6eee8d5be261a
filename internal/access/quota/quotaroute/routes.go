// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package quotaroute

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const maxChange = 4 << 10 // bytes

// Routes returns the routes that read and change quotas. Any broker serves them.
func Routes(l *quota.Limiter, users *auth.Directory, gate router.Gate) []router.Route {
	answer := func(listing quota.Listing) (*remoting.Command, error) {
		listing.Users, listing.Groups = gate.Guard != nil, true
		body, err := json.Marshal(listing)
		return &remoting.Command{Body: body}, err
	}
	list := func(x *remoting.Exchange) (*remoting.Command, error) {
		listing := l.List()
		caller := auth.Caller(gate.Caller(x))
		listing.ReadOnly = !gate.Guard.May(caller, auth.Update, auth.Cluster, "")
		if name := gate.Guard.ConfinementOf(caller); name != "" {
			members := auth.NamesIn(name, users.List())
			listing.Quotas = slices.DeleteFunc(listing.Quotas, func(q quota.Quota) bool { return !q.In(name, members) })
		}
		return answer(listing)
	}
	listRights := router.Rights{Find: needList, Note: "a confined user gets those of its namespace, with Get on all topics there"}
	change := func(x *remoting.Exchange) (*remoting.Command, error) {
		var c quota.Change
		if len(x.Request.Body) > maxChange || json.Unmarshal(x.Request.Body, &c) != nil {
			return nil, protocol.Errorf(protocol.InvalidParameter, "the body must be the change of a quota, in at most %d bytes of JSON", maxChange)
		}
		switch listing, err := l.Change(x.Context(), &c); {
		case errors.Is(err, quota.ErrInvalid), errors.Is(err, metadata.ErrInvalid):
			return nil, &protocol.Error{Code: protocol.InvalidParameter, Remark: err.Error()}
		case errors.Is(err, metadata.ErrUnavailable):
			return nil, &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: err.Error()}
		case err != nil:
			return nil, err
		default:
			return answer(listing)
		}
	}
	// The pool is their own: without a quorum, changes wait for seconds.
	pool := router.NewPool(router.PoolConfig{Name: "quotas", Workers: 2, Capacity: 1000})
	return []router.Route{
		{Code: protocol.ListQuotas, Name: "list quotas", Access: router.Get.On(router.Cluster), Rights: listRights, Handle: list, Pool: pool},
		{Code: protocol.ChangeQuota, Name: "change quota", Access: router.Update.On(router.Cluster), Handle: change, Pool: pool},
	}
}

func needList(k *auth.Check, actions auth.Actions, _ *remoting.Command) {
	if name := k.Confinement(); name != "" {
		k.Need(actions, auth.Topic, []byte(namespace.Prefix(name)))
	} else {
		k.Need(actions, auth.Cluster, nil)
	}
}

// CheckChanges returns a copy of routes in which a quota is set only if check returns nil for the change.
func CheckChanges(routes []router.Route, check func(*quota.Change) error) []router.Route {
	routes = slices.Clone(routes)
	for i, r := range routes {
		if r.Code != protocol.ChangeQuota {
			continue
		}
		routes[i].Handle = func(x *remoting.Exchange) (*remoting.Command, error) {
			var c quota.Change
			valid := len(x.Request.Body) <= maxChange && json.Unmarshal(x.Request.Body, &c) == nil // r.Handle refuses the rest.
			if valid && !c.Delete {
				if err := check(&c); err != nil {
					return nil, err
				}
			}
			return r.Handle(x)
		}
	}
	return routes
}
