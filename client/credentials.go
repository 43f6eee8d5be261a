// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// Credentials identifies the client to servers that have access control enabled. Pass it to the option [SignWith].
type Credentials struct {
	AccessKey     string // the name of the user
	SecretKey     string // the user's secret, with which requests are signed
	SecurityToken string // needed only for temporary keys
}

// SignWith makes the client sign all requests with c. The secret key itself is never sent. By default, requests are not
// signed. RocketMQ's Java client signs requests with the class AclClientRPCHook.
func SignWith(c Credentials) Option {
	return clusterOption(func(cluster *clusterConfig) { cluster.credentials = c })
}

func (c *Credentials) validate() error {
	if (c.AccessKey == "") != (c.SecretKey == "") {
		return fmt.Errorf("SignWith: %w", signing.ErrIncomplete)
	}
	return nil
}

// sign returns req with a signature, or req itself if c is empty.
func (c *Credentials) sign(req *remoting.Command) *remoting.Command {
	return (*signing.Credentials)(c).Sign(req)
}
