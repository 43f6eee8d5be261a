// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package signing signs requests for brokers with access control (RocketMQ: AclClientRPCHook).
package signing

import (
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrIncomplete is the error for credentials that have only one of their two keys.
var ErrIncomplete = errors.New("the credentials need both an access key and a secret key")

// Credentials identify a client. SecurityToken is only needed for temporary keys. The zero value signs nothing.
type Credentials struct{ AccessKey, SecretKey, SecurityToken string }

// Sign returns req with a signature, or req itself without credentials. The fields must not change after that. The secret key is not
// sent.
func (c *Credentials) Sign(req *remoting.Command) *remoting.Command {
	if c.AccessKey == "" {
		return req
	}
	signed := *req
	signed.Header, signed.Fields = nil, slices.Clone(req.Fields)
	if req.Header != nil {
		signed.Fields = append(header.Collect(req.Header), req.Fields...)
	}
	signed.Fields.Add(protocol.FieldAccessKey, c.AccessKey)
	if c.SecurityToken != "" {
		signed.Fields.Add(protocol.FieldSecurityToken, c.SecurityToken)
	}
	signed.Fields.Add(protocol.FieldSignature, protocol.Signature(c.SecretKey, signed.Fields, req.Body))
	return &signed
}

// SignExcept is Sign with a signature that does not cover one field.
func (c *Credentials) SignExcept(req *remoting.Command, name string) *remoting.Command {
	signed := c.Sign(req)
	if signed == req {
		return req
	}
	covered := slices.DeleteFunc(slices.Clone(signed.Fields), func(f header.Field) bool { return string(f.Key) == name })
	signed.Fields[len(signed.Fields)-1].Value = []byte(protocol.Signature(c.SecretKey, covered, req.Body))
	return signed
}
