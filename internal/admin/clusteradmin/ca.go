// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ReadCA returns the cluster's CA as a name server knows it. It needs no majority of the servers.
func ReadCA(ctx context.Context, a *admin.Conn) (*protocol.CAStatus, error) {
	status, err := askAboutCA(ctx, a, &remoting.Command{Code: protocol.GetCA})
	if errors.Is(err, errNoCARequests) {
		return &protocol.CAStatus{Missing: err.Error()}, nil
	}
	return status, err
}

// ChangeCA performs one step of the replacement of the cluster's CA. A step may be repeated.
func ChangeCA(ctx context.Context, a *admin.Conn, step protocol.ChangeCAHeader) (*protocol.CAStatus, error) {
	return askAboutCA(ctx, a, &remoting.Command{Code: protocol.ChangeCA, Header: header.Of(&step)})
}

var errNoCARequests = errors.New("the name server runs RocketMQ, or a version of Goddard without a CA")

func askAboutCA(ctx context.Context, a *admin.Conn, req *remoting.Command) (*protocol.CAStatus, error) {
	resp, err := a.AskNameServer(ctx, req)
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return nil, errNoCARequests
	}
	if err != nil {
		return nil, err
	}
	status := new(protocol.CAStatus)
	if err := json.Unmarshal(resp.Body, status); err != nil {
		return nil, fmt.Errorf("read the cluster's CA: %w", err)
	}
	return status, nil
}
