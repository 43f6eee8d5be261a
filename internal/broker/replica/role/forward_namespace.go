// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// breaksSignature reports whether the master would refuse a forwarded request, because the names in it were translated
// for a namespace after the client had signed them. The master verifies the signature again unless this broker can
// vouch for the user with the cluster key.
//
// The original request is never forwarded instead. A master without namespaces would then mix them.
func (f *forwarder) breaksSignature(x *remoting.Exchange) bool {
	if namespace.Of(x) == "" || x.User == "" {
		return false
	}
	vouched := f.d.Config().Controller && f.d.Key != nil && f.mirrorPhase() != protocol.MirrorForwarding
	return !mayChangeFields(x, vouched)
}
