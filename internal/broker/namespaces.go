// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// This file connects package namespace with the broker. That package translates names. A request that refers to a
// stored message by its offset has no name to translate, so this file checks the namespace of the message.

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/replica/isolation"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// newNamespaceEdge returns what translates the requests to this broker.
func (b *Broker) newNamespaceEdge() *namespace.Edge {
	return &namespace.Edge{Mode: b.NamespaceMode, Logger: b.log}
}

// NamespaceMode returns how the broker treats a client that names a namespace. It does not block.
func (b *Broker) NamespaceMode() namespace.Mode { return b.isolation.Mode() }

func (b *Broker) createIsolation(context.Context, *Deps) error {
	b.isolation = isolation.New(isolation.Deps{
		Logger:     b.log,
		Shared:     b.sharing.settings,
		Enabled:    func() bool { return b.cfg.Load().Topics.Namespaces },
		Reported:   b.registrar.ClusterHasNamespaces,
		Unfinished: func() bool { return b.upgrade.Unfinished(dataformat.V6) },
		MayShare:   func() bool { return b.format.Finished() >= dataformat.V6 && !b.mirrors() },
		Refresh: func() {
			b.registrar.Refresh()
			b.upgrade.Wake()
		},
	})
	return nil
}

// registered returns what the broker reports to name servers, which learn from it whether namespaces are enabled.
func (c *Config) registered() registration.Broker {
	broker := c.Identity.registered()
	broker.Namespaces = c.Topics.Namespaces
	return broker
}

// checkUpgradeFor returns an error if a setting would turn namespaces on while a server of version 1.0 can still become
// the master, which would mix them. A master also raises the data format, so that no such server can join afterwards.
// checkUpgradeFor may block.
func (b *Broker) checkUpgradeFor(setting config.KV) error {
	if setting.Key != namespace.Setting {
		return nil
	}
	next := *b.cfg.Load()
	wasEnabled := next.Topics.Namespaces
	_, _ = config.Set(&next, setting.Key, setting.Value) // the caller reports an invalid value
	if wasEnabled || !next.Topics.Namespaces {
		return nil
	}
	if b.format.Finished() < dataformat.V6 {
		b.upgrade.Status(b.background.Context()) // learns whether the controllers have just finished the upgrade
	}
	var err error
	switch {
	case b.format.Finished() < dataformat.V6:
		err = dataformat.ErrNotFinished
	case b.refusal() == nil && !b.mirrors():
		err = b.format.Require(dataformat.V6)
	}
	if err != nil {
		return protocol.Errorf(protocol.IllegalOperation,
			"cannot set %s=true, because version 1.0 would mix the namespaces: %v", namespace.Setting, err)
	}
	return nil
}

// earlyNamespacesWait is the pause before each check of warnOfEarlyNamespaces. A cluster that is made from existing data
// needs some of this time to take over the finished upgrade of that data.
const earlyNamespacesWait = time.Minute

// warnOfEarlyNamespaces logs one warning if the broker has started with namespaces before the upgrade is finished.
// checkUpgradeFor does not see the settings of the start. It blocks until the state of the upgrade is known, or until
// ctx ends.
func (b *Broker) warnOfEarlyNamespaces(ctx context.Context) error {
	early := func() bool { return b.cfg.Load().Topics.Namespaces && b.format.Finished() < dataformat.V6 }
	for early() && sleep.For(ctx, earlyNamespacesWait) {
		if early() && b.upgrade.Unfinished(dataformat.V6) {
			b.log.Warn("namespaces are enabled before the upgrade is finished, so clients that name a namespace " +
				"are refused: upgrade all servers and run 'goddard cluster upgrade finish', " +
				"or start without " + namespace.Setting + "=true")
			break
		}
	}
	return nil
}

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
	logBegin, _ := c.store.LogRange()
	switch {
	case err == nil && namespace.Holds(name, &record):
		return nil
	case err != nil && offset >= 0 && offset < logBegin && !errors.Is(err, store.ErrNoMessage):
		return protocol.Errorf(protocol.SystemError,
			"cannot read the message at the offset %d from the tiered store now, try again", offset)
	}
	return protocol.Errorf(protocol.SystemError, "can not find message by the offset, %d", offset)
}
