// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// NameServers returns the addresses of the name servers.
func (a *Conn) NameServers(ctx context.Context) ([]string, error) { return a.servers.All(ctx) }

// KeyValue returns a value from the key-value settings of the name servers. known is false if there is none.
func (a *Conn) KeyValue(ctx context.Context, namespace, key string) (value string, known bool, err error) {
	resp, err := a.AskNameServer(ctx, &remoting.Command{
		Code: protocol.GetKVConfig, Header: header.Of(&protocol.GetKVConfigRequest{Namespace: namespace, Key: key}),
	})
	if IsCode(err, protocol.QueryNotFound) {
		return "", false, nil
	}
	if err != nil {
		return "", false, fmt.Errorf("ask for %s in namespace %s: %w", key, namespace, err)
	}
	var answer protocol.GetKVConfigResponse
	if err := header.Decode(resp.Fields, &answer); err != nil || answer.Value == nil {
		return "", false, err
	}
	return *answer.Value, true, nil
}

// SetKeyValue stores a value in the key-value settings of all name servers.
func (a *Conn) SetKeyValue(ctx context.Context, namespace, key, value string) error {
	return a.ChangeNameServers(ctx, "set "+key+" in namespace "+namespace, &remoting.Command{
		Code: protocol.PutKVConfig, Header: header.Of(&protocol.PutKVConfigRequest{Namespace: &namespace, Key: &key, Value: &value}),
	})
}

// DeleteKeyValue removes a key from the key-value settings of all name servers. It is no error if there is none.
func (a *Conn) DeleteKeyValue(ctx context.Context, namespace, key string) error {
	return a.ChangeNameServers(ctx, "delete "+key+" in namespace "+namespace, &remoting.Command{
		Code: protocol.DeleteKVConfig, Header: header.Of(&protocol.DeleteKVConfigRequest{Namespace: namespace, Key: key}),
	})
}

// ChangeNameServers sends a change to all name servers.
func (a *Conn) ChangeNameServers(ctx context.Context, op string, req *remoting.Command) error {
	addrs, err := a.servers.All(ctx)
	if err != nil {
		return err
	}
	var servers []NameServer
	for _, addr := range addrs {
		servers = append(servers, NameServer(addr))
	}
	var shared atomic.Bool
	_, err = Change(op, servers, func(n NameServer) error {
		resp, err := a.Ask(ctx, string(n), &remoting.Command{Code: req.Code, Header: req.Header, Body: req.Body})
		if err == nil && resp.Fields.Text(protocol.SharedField) != "" {
			shared.Store(true)
		}
		return err
	})
	if _, refused := errors.AsType[*protocol.Error](err); shared.Load() && !refused {
		return nil // the others get the change from their controllers
	}
	return err
}

// NameServer is the address of a name server, for each.
type NameServer string

func (n NameServer) String() string { return "name server " + string(n) }
