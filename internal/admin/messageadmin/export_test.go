// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
)

// TransactionsInLog reads the pending transactions from the system topics.
func TransactionsInLog(ctx context.Context, a *admin.Conn, b admin.Broker, q *TransactionQuery) ([]Transaction, error) {
	return transactionsInLog(ctx, a, b, q)
}
