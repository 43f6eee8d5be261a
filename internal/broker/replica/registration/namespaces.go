// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package registration

import (
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// ClusterHasNamespaces reports whether a name server knew a broker of this cluster with enableNamespaces at the last
// registration. It does not block.
func (r *Registrar) ClusterHasNamespaces() bool { return r.namespaces.Load() }

// noteNamespaces records what a successful response of a name server says about namespaces. One reachable name server
// that reports them is enough, because another one may have just started, and not know all brokers yet.
func (r *Registrar) noteNamespaces(n *nameServer, resp *remoting.Command) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n.namespaces = resp.Fields.Text(namespace.QueryField) == "true"
	reported := n.namespaces
	for _, other := range r.servers {
		reported = reported || (other.namespaces && !other.failed)
	}
	r.namespaces.Store(reported)
}
