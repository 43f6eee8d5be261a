// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"errors"
	"net/http"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/node/metrics"
)

// MetricsNeedLogin reports whether the metrics need the right to see the cluster. They name the topics and groups of
// all users.
func (c *Config) MetricsNeedLogin() bool {
	// A name server that runs alone may not know the users. It lists its topics to everybody anyway.
	onlyNameServer := c.Broker == nil && c.Proxy == nil && c.Console == nil && c.Cluster == nil
	return c.Access != nil && !c.PublicMetrics && !onlyNameServer
}

func (n *node) metricsHandler() http.Handler {
	serve := metrics.Handler(n.gatherer, n.log)
	guard := n.users.Guard()
	if guard == nil || !n.cfg.MetricsNeedLogin() {
		return serve
	}
	return onlyViewers(guard, serve)
}

// onlyViewers passes a request to next if its basic authentication has the name and the secret key of a user who may
// see the cluster.
func onlyViewers(guard *auth.Guard, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		peer, _ := netip.ParseAddrPort(r.RemoteAddr) // an invalid address matches no rule
		name, key, _ := r.BasicAuth()
		check := guard.Begin(auth.Caller{Addr: peer, Relayed: isForwarded(r)}, "GET /metrics")
		check.Presented(name, key)
		check.Need(auth.Get, auth.Cluster, nil)
		switch err := check.End(); {
		case err == nil:
			next.ServeHTTP(w, r)
		case errors.Is(err, auth.ErrLoading):
			http.Error(w, "The server is loading its users.", http.StatusServiceUnavailable)
		default:
			w.Header().Set("WWW-Authenticate", `Basic realm="Goddard metrics", charset="UTF-8"`)
			const refusal = "the metrics need the name and secret key of a user with the role viewer: " +
				"give them as basic authentication, or start the server with --public-metrics"
			http.Error(w, refusal, http.StatusUnauthorized)
		}
	})
}
