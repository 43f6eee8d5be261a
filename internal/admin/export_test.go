// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Tests that use package client are in package admin_test, because client imports this package. These methods are for them.

// Ask sends a request to one server.
func (a *Admin) Ask(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	return a.ask(ctx, addr, req)
}

// TransactionsInLog reads the pending transactions from the system topics.
func (a *Admin) TransactionsInLog(ctx context.Context, b Broker, q *TransactionQuery) ([]Transaction, error) {
	return a.transactionsInLog(ctx, b, q)
}
