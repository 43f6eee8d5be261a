// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clientsql

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Config holds the settings of an [Inbox].
type Config struct {
	// DB is the database that has the inbox table and the application's own tables. It is required.
	DB *sql.DB
	// Dialect is the kind of the database. It is required.
	Dialect Dialect
	// Consumer is a name for whoever handles the messages, usually the name of the consumer group. It must have 1
	// to 255 bytes. Consumers with different names can share a table, and each of them handles every key once.
	Consumer string
	// Table is the name of the inbox table, in the form table or schema.table. The default is goddard_inbox.
	Table string
	// Key returns what identifies a message: of two messages of a topic with the same result, only the first is
	// handled. It is required. Use [ByID] unless the application itself may send a message twice. Keep the function
	// once the table has rows, because these would not match the results of another one.
	Key func(*client.Received) string
	// TxOptions holds the options of each transaction. If it is nil, the defaults of the database apply.
	TxOptions *sql.TxOptions
}

// ByID returns the id of the message. The id stays the same in a retry, a redelivery, and a send that the client library
// repeats. A message that the application builds and sends again has a new id, and is handled again.
func ByID(m *client.Received) string { return " " + m.ID } // No result of ByKeys for a message with keys begins with a space.

// ByKeys returns a business key that consists of all keys of the message, in sorted order. If the message has no
// keys, the business key is made from the id of the message. So of two messages with the same topic and keys, only
// the first is handled, even if their bodies differ. Do not use it if several events share a key, such as the
// number of their order.
func ByKeys(m *client.Received) string {
	if keys := message.ExactKeySet([]byte(m.Property(message.PropKeys)), []byte(m.Property(message.PropKeyLengths))); keys != nil {
		return string(keys)
	}
	return ByID(m)
}

// Inbox is a database table of the keys that a consumer has handled. Its methods may be called concurrently, and
// several processes may use the same table.
type Inbox struct {
	cfg     Config
	sql     statements
	skipped atomic.Int64
}

var tableName = regexp.MustCompile(`^([A-Za-z_]\w{0,62}\.)?[A-Za-z_]\w{0,62}$`)

const (
	maxConsumer = 255
	forgetBatch = 500 // rows
)

// New returns an inbox, or an error if cfg is invalid. It does not access the database.
func New(cfg Config) (*Inbox, error) {
	cfg.Table = cmp.Or(cfg.Table, "goddard_inbox")
	statements, known := cfg.Dialect.statements(cfg.Table)
	switch {
	case cfg.DB == nil:
		return nil, errors.New("new inbox: DB is nil")
	case !known:
		return nil, errors.New("new inbox: set Dialect to PostgreSQL, MySQL or SQLite")
	case cfg.Consumer == "" || len(cfg.Consumer) > maxConsumer:
		return nil, fmt.Errorf("new inbox: Consumer has %d bytes: want a name of 1 to %d, such as that of the consumer group", len(cfg.Consumer), maxConsumer)
	case !tableName.MatchString(cfg.Table):
		return nil, fmt.Errorf("new inbox: Table is %.100q: want at most 63 letters, digits and _, optionally after a schema and a dot", cfg.Table)
	case cfg.Key == nil:
		return nil, errors.New("new inbox: set Key to clientsql.ByID, or to clientsql.ByKeys if no two different messages have the same keys " +
			"(a table that was filled without Key needs ByKeys)")
	}
	return &Inbox{cfg: cfg, sql: statements}, nil
}

// Schema returns the SQL statement that [Inbox.CreateTable] executes, for use in a database migration tool.
func (in *Inbox) Schema() string { return in.sql.create }

// CreateTable creates the inbox table if it does not exist. On MySQL, it also adds the index on (consumer,
// handled_ms) if an existing table lacks that index. The inbox works without the index, so a failure to add it is
// not an error. CreateTable then logs the statement, which an administrator can run.
func (in *Inbox) CreateTable(ctx context.Context) error {
	_, err := in.cfg.DB.ExecContext(ctx, in.sql.create)
	if err != nil { // PostgreSQL refuses one of two processes that create it at the same time
		_, err = in.cfg.DB.ExecContext(ctx, in.sql.create)
	}
	if err != nil {
		return fmt.Errorf("create table %s: %w", in.cfg.Table, err)
	}
	if in.sql.addIndex != "" && !in.hasIndex(ctx) {
		if _, err := in.cfg.DB.ExecContext(ctx, in.sql.addIndex); err != nil && !in.hasIndex(ctx) { // another process may have added it
			slog.WarnContext(ctx, "cannot add an index to the inbox, so Inbox.Forget blocks other consumers", "statement", in.sql.addIndex, "err", err)
		}
	}
	return nil
}

// hasIndex reports whether the table is known to have the index that Forget needs on MySQL.
func (in *Inbox) hasIndex(ctx context.Context) bool {
	if in.sql.findIndex == "" {
		return false
	}
	rows, err := in.cfg.DB.QueryContext(ctx, in.sql.findIndex)
	if err != nil {
		return false
	}
	defer func() { _ = rows.Close() }()
	return rows.Next()
}

// Work is a function that handles a message inside the database transaction tx. It must neither commit nor roll
// back tx.
type Work func(ctx context.Context, tx *sql.Tx, m *client.Received) error

// Handler returns a message handler that calls work for each message whose key is not yet in the table. The changes
// of work and the new key are committed in one transaction. If work returns an error or panics, the transaction is
// rolled back, and the consumer retries the message as after any failed handler. If two consumers handle the same
// key at the same time, the second waits for the outcome of the first.
//
// The handler returns an error for a message with an empty key, because it could not distinguish that message from
// others.
func (in *Inbox) Handler(work Work) client.Handler {
	return func(ctx context.Context, m *client.Received) error {
		key := in.cfg.Key(m)
		if strings.TrimSpace(key) == "" {
			return fmt.Errorf("message %q of topic %s has no business key", m.ID, m.Topic)
		}
		tx, err := in.cfg.DB.BeginTx(ctx, in.cfg.TxOptions)
		if err != nil {
			return fmt.Errorf("begin a transaction: %w", err)
		}
		defer func() { _ = tx.Rollback() }() // no effect after Commit
		switch added, err := in.add(ctx, tx, m.Topic, key); {
		case err != nil:
			return fmt.Errorf("add the key of the message to table %s, which Inbox.CreateTable creates: %w", in.cfg.Table, err)
		case !added:
			in.skipped.Add(1)
			return nil
		}
		if err := work(ctx, tx, m); err != nil {
			return err
		}
		if err := tx.Commit(); err != nil {
			return fmt.Errorf("commit the transaction: %w", err)
		}
		return nil
	}
}

// add inserts a key, and reports whether it is new.
func (in *Inbox) add(ctx context.Context, tx *sql.Tx, topic, key string) (bool, error) {
	hash := sha256.Sum256(fmt.Appendf(nil, "%d:%s%d:%s%s", len(in.cfg.Consumer), in.cfg.Consumer, len(topic), topic, key))
	result, err := tx.ExecContext(ctx, in.sql.insert, fmt.Sprintf("%x", hash), in.cfg.Consumer, time.Now().UnixMilli())
	if err != nil {
		return false, err
	}
	rows, err := result.RowsAffected()
	return rows > 0, err
}

// Skipped returns the number of messages that the handlers of this inbox have acknowledged without handling them,
// because their keys were already in the table.
func (in *Inbox) Skipped() int64 { return in.skipped.Load() }

// Forget removes the keys that the consumer has handled before the given time, and returns how many it removed. If
// a message with a removed key is delivered again, it is handled again. So keep keys for longer than the brokers
// keep messages.
func (in *Inbox) Forget(ctx context.Context, before time.Time) (int64, error) {
	forget := in.forgetAtOnce
	if in.hasIndex(ctx) {
		forget = in.forgetInBatches
	}
	removed, err := forget(ctx, before.UnixMilli())
	if err != nil {
		return removed, fmt.Errorf("remove old keys from table %s: %w", in.cfg.Table, err)
	}
	return removed, nil
}

func (in *Inbox) forgetAtOnce(ctx context.Context, beforeMs int64) (int64, error) {
	return rowsAffected(in.cfg.DB.ExecContext(ctx, in.sql.forget, in.cfg.Consumer, beforeMs))
}

// forgetInBatches finds keys without locking, and deletes by primary key. With a DELETE of a range, MySQL would lock the gaps next to it,
// and ignore the index if the range is a large part of the table.
func (in *Inbox) forgetInBatches(ctx context.Context, beforeMs int64) (removed int64, err error) {
	for {
		keys, err := in.oldKeys(ctx, beforeMs)
		if err != nil || len(keys) == 0 {
			return removed, err
		}
		statement := fmt.Sprintf(in.sql.forgetKeys, strings.Repeat(",?", len(keys))[1:])
		rows, err := rowsAffected(in.cfg.DB.ExecContext(ctx, statement, append(keys, beforeMs)...))
		if removed += rows; err != nil || len(keys) < forgetBatch {
			return removed, err
		}
	}
}

func (in *Inbox) oldKeys(ctx context.Context, beforeMs int64) (keys []any, err error) {
	rows, err := in.cfg.DB.QueryContext(ctx, in.sql.oldKeys, in.cfg.Consumer, beforeMs, forgetBatch)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		var key string
		if err := rows.Scan(&key); err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, rows.Err()
}

func rowsAffected(result sql.Result, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}
