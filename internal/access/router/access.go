// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/access/auth"
)

// Action is what a request does with its resource. The actions from Pub to List are those of RocketMQ's ACL 2.
type Action uint8

// Actions.
const (
	Open     Action = iota + 1 // needs no right
	Pub                        // stores or recalls messages
	Sub                        // reads messages, or acts as a member of a consumer group
	Create                     // creates the resource, or changes it if it exists
	Update                     // changes the resource
	Delete                     // deletes the resource
	Get                        // returns settings or state of the resource
	List                       // returns settings or state of all resources of the kind
	Internal                   // sent by a server, or by a tool that changes a replica group. Needs the cluster key
	Known                      // needs a user, but no right
	Manage                     // reads or changes users. Needs the role admin
)

// rights returns the action of entries that stands for a.
func (a Action) rights() auth.Actions {
	if a < Pub || a > List {
		return 0
	}
	return [...]auth.Actions{Pub: auth.Pub, Sub: auth.Sub, Create: auth.Create, Update: auth.Update, Delete: auth.Delete, Get: auth.Get, List: auth.List}[a]
}

// Resource is a set of the kinds of things on which a request acts.
type Resource uint8

// Kinds of resources.
const (
	Cluster Resource = 1 << iota // no particular topic or group
	Topic                        // the topics that the request names
	Group                        // the consumer groups that the request names
	Message                      // the topic of the stored message to which the request refers, whichever topic the request names
)

// ServedBy is which brokers of a replica group can serve a request.
type ServedBy uint8

// Values of ServedBy.
const (
	AnyServer     ServedBy = iota
	Master                 // a replica forwards the request
	SettledMaster          // as Master. The request also waits until the last messages of the previous master are readable
)

// Access declares what a request does and where it is served. Every route has an Access, see Action.On.
type Access struct {
	Action   Action
	Resource Resource
	ServedBy ServedBy
}

// On returns the Access of a request that any server can serve.
func (a Action) On(r Resource) Access { return Access{Action: a, Resource: r} }

// AtMaster returns a for a request that only a master serves.
func (a Access) AtMaster() Access {
	a.ServedBy = Master
	return a
}

// AtSettledMaster returns a for a request that only a master serves, and that refers to a stored message.
func (a Access) AtSettledMaster() Access {
	a.ServedBy = SettledMaster
	return a
}

var errUndeclared = errors.New("the request declares no action or no resource: set Access, for example to router.Get.On(router.Topic)")

// declared reports whether a has an action and a resource.
func (a Access) declared() bool { return a.Action != 0 && a.Resource != 0 }
