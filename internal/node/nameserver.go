// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/nameserver"
	"github.com/goddard-mq/goddard/internal/node/metrics"
)

func (n *node) startNameServer(context.Context) (err error) {
	var routes []router.Route
	if n.cfg.Cluster != nil {
		if n.controller, err = n.newController(); err != nil {
			return err
		}
		routes = n.controller.Routes()
	} else if n.canGrow() {
		n.startStrayDetector()
		routes = n.growRoutes()
	}
	if n.cfg.NameServer == nil {
		return nil
	}
	routes = slices.Concat(
		routes,
		n.auditRoutes(),
		n.caRoutes(),
		n.listeners.Routes(),
		n.identityRoutes(),
		n.diagnostics.Routes(),
		n.mirror.Routes(),
	)
	open := ""
	if n.cfg.Broker == nil && n.isOpen() { // Other servers report that with their findings.
		open = strconv.FormatBool(n.cfg.AccessDeclined)
	}
	dir, _ := filepath.Split(n.cfg.NameServer.Files.KV)
	s, err := nameserver.New(*n.cfg.NameServer, nameserver.Deps{
		FS:        n.protect(n.cfg.Env.FS(), dir),
		Logger:    n.log,
		Metadata:  n.metadata,
		InCluster: n.joinedEarlier,
		Metrics:   metrics.ForNameServer(n.registry),
		Key:       n.key,
		Gate:      n.gate(),
		Memory:    n.cfg.Memory,
		Routes:    routes,
		Open:      open,
		HTTP2:     n.adoptGRPC(),
	})
	if err != nil {
		return fmt.Errorf("start the name server: %w", err)
	}
	n.nameServer = s
	if n.controller != nil {
		s.SetMasters(n.controller.Masters)
	}
	n.start(RoleNameServer, nameServerRole{s}, n.ports.nameServer)
	n.health.set(RoleNameServer)
	return nil
}

// nameServerRole is the name server as a role. It has no work to pass on, because clients switch to another name server
// as soon as they are disconnected.
type nameServerRole struct{ *nameserver.Server }

func (nameServerRole) Leave() {}
