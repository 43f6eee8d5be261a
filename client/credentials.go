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
	return SignWithFunc(func() Credentials { return c })
}

// SignWithFunc is like [SignWith], but calls current for each request, so that a running client can change its key.
// Many goroutines call current at once, and it must not block: let it return a value that something else refreshes.
func SignWithFunc(current func() Credentials) Option {
	return clusterOption(func(cluster *clusterConfig) { cluster.credentials = current })
}

// credentialSource returns the current credentials. If it is nil, there are none.
type credentialSource func() Credentials

func (source credentialSource) current() signing.Credentials {
	if source == nil {
		return signing.Credentials{}
	}
	return signing.Credentials(source())
}

func (source credentialSource) validate() error {
	if c := source.current(); (c.AccessKey == "") != (c.SecretKey == "") {
		return fmt.Errorf("SignWith: %w", signing.ErrIncomplete)
	}
	return nil
}

// sign returns req with a signature, or req itself if there are no credentials.
func (source credentialSource) sign(req *remoting.Command) *remoting.Command {
	c := source.current()
	return c.Sign(req)
}
