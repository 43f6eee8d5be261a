// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build unix

package databases

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/client/clientsql"
)

// Forget runs while another consumer has an open transaction. If Forget read that consumer's row, it would wait, and hold its own locks meanwhile.
func TestForgetLocksOnlyItsRows(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *sql.DB, dialect clientsql.Dialect) {
		if dialect == clientsql.SQLite {
			t.Skip("SQLite has one writer at a time")
		}
		_, err := db.Exec("CREATE TABLE without_index (key_hash CHAR(64) NOT NULL PRIMARY KEY, consumer VARCHAR(255) NOT NULL, handled_ms BIGINT NOT NULL)")
		must(t, err)
		for _, table := range []string{"without_index", "new_table"} {
			open := func(consumer string) *clientsql.Inbox {
				inbox, err := clientsql.New(clientsql.Config{DB: db, Dialect: dialect, Table: table, Consumer: consumer, Key: byBody})
				must(t, err)
				must(t, inbox.CreateTable(t.Context()))
				return inbox
			}
			forgetting, other := open("a"), open("b")
			var rows []string
			for i := range 2600 {
				rows = append(rows, fmt.Sprintf("('%d', 'a', %[1]d)", i))
			}
			_, err := db.Exec("INSERT INTO " + table + " VALUES " + strings.Join(rows, ","))
			must(t, err)
			must(t, other.Handler(func(ctx context.Context, _ *sql.Tx, _ *client.Received) error {
				ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
				defer cancel()
				n, err := forgetting.Forget(ctx, time.UnixMilli(2500))
				if n != 2500 {
					t.Errorf("%s: forgot %d keys", table, n)
				}
				return err
			})(t.Context(), &client.Received{Body: []byte("k")}))
		}
	})
}
