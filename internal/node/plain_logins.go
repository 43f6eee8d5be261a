// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

// This file connects package plainlogin with the ports of the process.

import (
	"net"
	"net/http"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/plainlogin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/view"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// webSite is the plainlogin.Site of an HTTP port.
type webSite struct {
	cfg         *Config
	onlyMetrics bool // is true for the port of the exporter, which has the metrics at each path
}

func (s webSite) Target(r *http.Request) plainlogin.Target {
	var protected bool
	switch path := r.URL.Path; {
	case s.onlyMetrics, path == "/metrics":
		protected = s.cfg.MetricsNeedLogin()
	case isHealthCheck(path), s.cfg.Console == nil, path == api.Prefix+"/openapi.json":
	case strings.HasPrefix(path, "/debug/pprof"):
		protected = !s.cfg.RemotePprof
	case strings.HasPrefix(path, api.Prefix+"/"):
		protected = true
	default:
		return plainlogin.Page
	}
	if protected {
		return plainlogin.Protected
	}
	return plainlogin.Public
}

func (webSite) HasLogin(r *http.Request) bool {
	return r.URL.Path == "/login" || api.SessionOf(r) != ""
}

func (webSite) SecureURL(r *http.Request) string {
	return "https://" + r.Host + view.PrefixOf(r) + r.URL.RequestURI()
}

// reachableAt reports whether other machines can connect to a port with the address HOST:PORT, which may be "".
func reachableAt(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && beyondLoopback(host)
}

// takesRemoteLogins reports whether other machines can reach a port at which clients send their secrets.
func (c *Config) takesRemoteLogins() bool {
	hasHTTPLogin := c.Console != nil || c.MetricsNeedLogin()
	return (hasHTTPLogin && reachableAt(c.HTTP)) || (c.Kafka != nil && c.Access != nil && reachableAt(c.Kafka.Listen))
}

// browsersNeedTLS reports whether browsers on other machines get the console only with HTTPS.
func (n *node) browsersNeedTLS() bool {
	setting := n.tls.PlainLogins()
	hasCA := n.cfg.Cluster != nil && n.cfg.requiresKey()
	redirects := setting == tlsconfig.LoginsRefused || (setting == tlsconfig.LoginsUnset && hasCA)
	return n.tls.Mode() == tlsconfig.Enforcing || (redirects && reachableAt(n.cfg.HTTP))
}
