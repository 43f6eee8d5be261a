// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package namespace translates the names in a request. A request that refers to a stored message by its offset has no
// name to translate, so this file checks the namespace of the message.

package rights

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// withinNamespace returns a handler that calls handle, unless the request names a namespace and refers to a stored
// message outside of it.
func (c *storedCheck) withinNamespace(handle router.HandlerFunc, inline bool) router.HandlerFunc {
	if handle == nil {
		return nil
	}
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		if name := namespace.Of(x); name != "" {
			if err := c.checkNamespace(x, name, inline); err != nil {
				return nil, err
			}
		}
		return handle(x)
	}
}

// checkNamespace returns an error if the request refers to no message of the namespace. The error for a message of
// another namespace is the same as that for a missing message.
func (c *storedCheck) checkNamespace(x *remoting.Exchange, name string, inline bool) error {
	offset, err := c.offset(x.Request.Fields)
	if err != nil {
		return err
	}
	offset = c.locate(offset)
	if inline && !c.store.RecordInMemory(offset) {
		return router.ErrWouldBlock
	}
	encoded, err := c.store.View(offset)
	var record message.Record
	if err == nil {
		_, err = message.DecodeRecord(encoded, &record, false)
	}
	switch {
	case err == nil && namespace.Holds(name, &record) && !c.readsDeleted(&record):
		return nil
	case err != nil && c.hasLeftLog(offset) && !errors.Is(err, store.ErrNoMessage):
		return unreadableNow(offset)
	}
	return protocol.Errorf(protocol.SystemError, "%s, %d", protocol.ErrNoMessageAt, offset)
}

// readsDeleted reports whether the request would return or copy a message of a deleted topic. That message may be from an
// earlier team with the same namespace.
func (c *storedCheck) readsDeleted(r *message.Record) bool {
	return c.actions == auth.Sub && c.topics.Outlives(r)
}

// needNamespace requires a right to the topics of the namespace that a request names, or else to all topics.
func needNamespace(k *auth.Check, actions auth.Actions, req *remoting.Command) {
	var h protocol.ListNamespacesHeader
	if header.Decode(req.Fields, &h) != nil || h.Namespace == "" {
		k.Need(actions, auth.Topic, nil)
		return
	}
	k.Need(actions, auth.Topic, []byte(namespace.Prefix(h.Namespace)))
}
