// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// BeginBackup makes the master at an address take a snapshot.
func BeginBackup(ctx context.Context, a *admin.Conn, addr string) (*protocol.BackupSnapshot, error) {
	h := header.Of(&protocol.BeginBackupHeader{Segments: true})
	req := &remoting.Command{Code: protocol.BeginBackup, Header: h}
	body, err := admin.Fetch[protocol.BackupSnapshot](ctx, a, addr, req, "the snapshot")
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return nil, fmt.Errorf("the broker is a Java broker, which cannot be backed up while it runs: %w", err)
	}
	return body, err
}

// ReadBackup returns a part of a snapshot, and where it continues.
func ReadBackup(ctx context.Context, a *admin.Conn, addr string, req *protocol.ReadBackupHeader) (data []byte, next int64, err error) {
	if req.Part == protocol.BackupSecrets || req.Part == protocol.BackupPasswords {
		ctx = confidential.Require(ctx)
	}
	resp, err := a.Ask(ctx, addr, &remoting.Command{Code: protocol.ReadBackup, Header: header.Of(req)})
	if err != nil {
		return nil, 0, err
	}
	var h protocol.ReadBackupResponse
	err = header.Decode(resp.Fields, &h)
	return resp.Body, h.Next, err
}

// BackupNameServer returns what requests have changed at a name server, or nil if that is a Java server.
func BackupNameServer(ctx context.Context, a *admin.Conn) (*protocol.NameServerState, error) {
	resp, err := a.AskNameServer(ctx, &remoting.Command{Code: protocol.BackupNameServer})
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("back up the settings of the name server: %w", err)
	}
	return admin.Read[protocol.NameServerState](resp, "the settings of the name server")
}

// EveryGroup is Masters for a whole cluster. It also returns the groups that the controllers know and the name servers do not, because all
// their brokers are down. These have no address.
func EveryGroup(ctx context.Context, a *admin.Conn, cluster string) ([]admin.Broker, error) {
	masters, err := a.Masters(ctx, admin.Target{Cluster: cluster})
	if err != nil {
		return nil, err
	}
	state, err := State(ctx, a)
	if errors.Is(err, ErrNoController) {
		return masters, nil
	}
	if err != nil {
		return nil, fmt.Errorf("find out which broker groups the cluster has: %w", err)
	}
	for _, g := range state.Groups {
		if g.Cluster == masters[0].Cluster && g.Epoch > 0 && !slices.ContainsFunc(masters, func(b admin.Broker) bool { return b.Name == g.Name }) {
			masters = append(masters, admin.Broker{Cluster: g.Cluster, Name: g.Name})
		}
	}
	slices.SortFunc(masters, func(a, b admin.Broker) int { return strings.Compare(a.Name, b.Name) })
	return masters, nil
}
