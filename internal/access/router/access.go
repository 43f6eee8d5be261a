// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/access/auth"
)

// Action is the operation that a request performs on its resource. The actions from Pub to List are the same as in
// RocketMQ's ACL 2.0.
type Action uint8

// These are the actions that a route can declare.
const (
	Open   Action = iota + 1 // the request needs no user and no right
	Pub                      // stores or recalls messages
	Sub                      // reads messages, or acts as a member of a consumer group
	Create                   // creates the resource, or changes it if it exists
	Update                   // changes the resource
	Delete                   // deletes the resource
	Get                      // returns the settings or the state of one resource
	List                     // returns the settings or the state of all resources of a kind
	// Internal marks a request that a server sends, or a tool that changes a broker group. The caller needs the
	// cluster key.
	Internal
	// Known marks a request that needs an authenticated user, but no particular right.
	Known
	// Manage marks a request that reads or changes users. The caller needs the role admin.
	Manage
)

// rights returns the action in package auth that corresponds to a. It returns 0 for an action that a user's entries
// cannot grant, such as Internal.
func (a Action) rights() auth.Actions {
	if a < Pub || a > List {
		return 0
	}
	return [...]auth.Actions{
		Pub:    auth.Pub,
		Sub:    auth.Sub,
		Create: auth.Create,
		Update: auth.Update,
		Delete: auth.Delete,
		Get:    auth.Get,
		List:   auth.List,
	}[a]
}

// Resource is a bit set of the kinds of resources on which a request acts.
type Resource uint8

// Kinds of resources.
const (
	Cluster Resource = 1 << iota // the cluster as a whole, not a particular topic or group
	Topic                        // the topics that the request names
	Group                        // the consumer groups that the request names
	// Message stands for the topic of the stored message to which the request refers. That topic may differ from
	// the topic that the request names.
	Message
)

// ServedBy specifies which brokers of a broker group can serve a request.
type ServedBy uint8

// Values of ServedBy.
const (
	// AnyServer means that masters and replicas serve the request.
	AnyServer ServedBy = iota
	// Master means that only the master serves the request. A replica forwards it to the master.
	Master
	// SettledMaster is like Master. In addition, a new master delays the request until the last messages of the
	// previous master are readable.
	SettledMaster
	// CurrentCopy means that masters and replicas serve the request, as long as they get new messages and offsets. A
	// stopping broker that has handed over its master role gets neither, and forwards the request to the new master.
	CurrentCopy
)

// Access declares what a request does and which brokers can serve it. Every route must have an Access. Create one
// with Action.On.
type Access struct {
	Action   Action
	Resource Resource
	ServedBy ServedBy
}

// On returns the Access of a request that performs the action a on the resource r, and that any server can serve.
func (a Action) On(r Resource) Access { return Access{Action: a, Resource: r} }

// AtMaster returns a copy of a for a request that only a master can serve.
func (a Access) AtMaster() Access {
	a.ServedBy = Master
	return a
}

// AtSettledMaster returns a copy of a for a request that only a master can serve, and that refers to a stored
// message. See SettledMaster.
func (a Access) AtSettledMaster() Access {
	a.ServedBy = SettledMaster
	return a
}

// AtCurrentCopy returns a copy of a for a request that needs current messages or offsets. See CurrentCopy.
func (a Access) AtCurrentCopy() Access {
	a.ServedBy = CurrentCopy
	return a
}

// NeedsMaster reports whether only a master can serve the request.
func (a Access) NeedsMaster() bool { return a.ServedBy == Master || a.ServedBy == SettledMaster }

var errUndeclared = errors.New(
	"the request declares no action or no resource: set Access, for example to router.Get.On(router.Topic)")

// declared reports whether both the action and the resource of a are set.
func (a Access) declared() bool { return a.Action != 0 && a.Resource != 0 }
