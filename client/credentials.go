// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// Credentials identify the client to brokers with access control. SecurityToken is only needed for
// temporary keys.
type Credentials struct{ AccessKey, SecretKey, SecurityToken string }

// SignWith signs all requests with c. The secret key is not sent. Default: no signature (RocketMQ:
// AclClientRPCHook).
func SignWith(c Credentials) Option {
	return clusterOption(func(cluster *clusterConfig) { cluster.credentials = c })
}

func (c *Credentials) validate() error {
	if (c.AccessKey == "") != (c.SecretKey == "") {
		return errors.New("SignWith: the credentials need both an access key and a secret key")
	}
	return nil
}

// sign returns req with a signature, or req itself if c is empty.
func (c *Credentials) sign(req *remoting.Command) *remoting.Command {
	return (*signing.Credentials)(c).Sign(req)
}
